package admin_test

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// walkSeals gives the admin process a root key, and calls the operations for encryption at rest.
func walkSeals(t *testing.T, s *site, do doing) {
	if a := do(200, "GetSealStatus", "", nil); !strings.Contains(string(a.body), "has no key") {
		t.Errorf("without a key: %s", a.body)
	}

	do(400, "SteerSealing", "", m{})
	root := sealkey.New()
	s.mirrors[0].Unlock([]sealkey.Line{{ID: root.ID(), Key: &root}})
	do(400, "ChangeSealKey", "", m{"action": "create", "key": "payroll"}) // no gateway has the key
	do(400, "SteerSealing", "", m{"tranquility": 100})
	do(200, "SteerSealing", "", m{"tranquility": 5})
	do(200, "SteerSealing", "", m{"paused": true})
	for _, action := range []string{"create", "rotate", "retire"} {
		do(200, "ChangeSealKey", "", m{"action": action, "key": "payroll"})
	}

	do(400, "ChangeSealKey", "", m{"action": "retire", "key": root.ID().String()})
	do(400, "ChangeSealKey", "", m{"action": "reset"})
	a := do(200, "GetSealStatus", "", nil)
	if old := a.json["oldData"].(m); old["paused"] != true || old["tranquility"] != 5.0 || !strings.Contains(string(a.body), `"versions":2`) {
		t.Errorf("got %s, want paused, with tranquility 5 and 2 versions", a.body)
	}
}
