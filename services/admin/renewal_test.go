package admin_test

import (
	"strings"
	"testing"
)

func TestRenewKey(t *testing.T) {
	t.Parallel()
	s := start(t)
	first := s.boot().Key
	path := "/v2/RenewKey?id=" + first.ID
	for _, bad := range []m{{"keepSeconds": -1}, {"keepSeconds": 1 << 40}, {"keep": "7d"}} {
		s.want(400, "POST", path, bad)
	}

	s.want(404, "POST", "/v2/RenewKey?id=GKnobody", m{})
	made := s.want(200, "POST", path, m{}).json
	if secret := made["secretAccessKey"].(string); len(secret) != 64 || secret == first.Secret || made["oldSecretExpiration"] == nil || made["renewed"] == nil {
		t.Errorf("got %v, want a new secret, with the rotation time and the old secret's expiry", made)
	}
	if a := s.want(409, "POST", path, m{"keepSeconds": 60}); !strings.Contains(string(a.body), "--finish") {
		t.Errorf("got %s, want the advice --finish", a.body)
	}

	info := s.want(200, "GET", "/v2/GetKeyInfo?id="+first.ID, nil).json
	if info["secretAccessKey"] != nil || info["oldSecretExpiration"] != made["oldSecretExpiration"] {
		t.Errorf("got %v, want no secret, and an unchanged expiry", info)
	}

	s.want(200, "POST", "/v2/UpdateKey?id="+first.ID, info) // writes the key back unchanged
	ended := s.want(200, "POST", "/v2/EndOldSecret?id="+first.ID, nil).json
	if ended["oldSecretExpiration"] != nil || ended["secretAccessKey"] != nil {
		t.Errorf("got %v, want neither a secret nor an expiry", ended)
	}

	last := s.want(200, "POST", path, m{"keepSeconds": 0}).json
	if last["secretAccessKey"] == made["secretAccessKey"] || last["oldSecretExpiration"] != nil {
		t.Errorf("got %v, want a new secret, and no old one", last)
	}

	// A restart that is still configured with the first secret leaves the key unchanged.
	in := bootInput()
	in.AccessKey, in.SecretKey = first.ID, first.Secret
	if booted, err := s.svc.Bootstrap(s.ctx(), in); err != nil || booted.Key.Secret != last["secretAccessKey"] {
		t.Errorf("got %v, %v; want the rotated secret", booted.Key, err)
	}
}
