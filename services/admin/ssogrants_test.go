package admin_test

import (
	"net/http"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// refuse expects the sign-in of ann with the given claims to fail with a message.
func (f *family) refuse(message string, given claims) {
	f.t.Helper()
	given["sub"] = "ann"
	v := &visitor{t: f.t, issuer: f.issuer, first: f.address, second: f.address}
	v.expect(http.StatusForbidden, message, v.callback(given, nil), "")
}

func TestSSOClaimNeverSelectsFirstKey(t *testing.T) {
	f := startFamily(t)
	for _, name := range []string{catalog.ServerKeyName, catalog.ClusterKeyName} {
		id := f.post("CreateKey", m{"name": name})["accessKeyId"].(string)
		f.refuse("has no access", claims{"policy": []string{name, id}})

		f.post("UpdateKey?id="+id, m{"name": "granted"})
		f.member("ann", claims{"groups": nil, "policy": "granted"})
	}
}

func TestSSOWithdrawsKeysWithoutKeyClaim(t *testing.T) {
	f := startFamily(t)
	team := f.post("CreateKey", m{"name": "team"})["accessKeyId"].(string)
	f.post("AllowBucketKey", m{"bucketId": f.homes, "accessKeyId": team, "permissions": m{"read": true}})
	granted := f.member("ann", nil).createCredentials(3600)
	v := f.member("ann", claims{"policy": "team"})
	ungranted := v.createCredentials(3600)
	f.wantValid(true, ungranted, 0)

	cfg := ssoConfig(f.issuer, "")
	cfg.OIDC.KeyClaim = openid.ClaimOff
	require.Value(f.startAdmin(cfg).Bootstrap(f.ctx(), bootInput()))(t)

	require.Value(f.store.Sync(f.ctx(), f.mirror))(t)
	f.wantValid(false, ungranted, 0)
	f.wantValid(true, granted, 0)
	v.expect(http.StatusForbidden, "", f.address+"/console/me", "")
}

func TestSSOAbsentGroupsEndNoCredentials(t *testing.T) {
	f := startFamily(t)
	own := f.member("ann", nil).createCredentials(3600)

	f.post("CreateKey", m{"name": "team"})
	sources := m{"src1": m{"endpoint": "https://graph.test/getMemberObjects"}}
	for _, overage := range []claims{
		{"_claim_names": m{"groups": "src1"}, "_claim_sources": sources},
		{"_claim_names": m{"groups": "src1"}, "_claim_sources": sources, "policy": "team"},
		{"hasgroups": true},
	} {
		f.refuse("more than 200 groups", overage)
		f.wantValid(true, own, 0)
		f.wantAccess(true, own.keyID, "read", "ann/x")
	}

	// Without an explanation, the person may have left the last group.
	f.refuse("has no access", claims{})
	f.wantAccess(false, own.keyID, "read", "ann/x")
	f.member("ann", nil)
	f.wantValid(true, own, 0)
	f.wantAccess(true, own.keyID, "read", "ann/x")
}

func TestSSODisabledPersonCannotBeDeleted(t *testing.T) {
	f := startFamily(t)
	f.member("ann", nil)
	f.post("UpdateKey?id="+f.id("ann"), m{"disabled": true})

	f.want(http.StatusConflict, http.MethodPost, "/v2/DeleteKey?id="+f.id("ann"), nil)
	f.refuse("disabled the account", claims{"groups": "family"})

	f.post("UpdateKey?id="+f.id("ann"), m{"disabled": false})
	f.post("DeleteKey?id="+f.id("ann"), nil)
}

func TestSSOAdminsKeepTheirFirstToken(t *testing.T) {
	f := startFamily(t)
	first := f.post("CreateAdminToken", m{"name": "viewers", "scope": []string{"ListBuckets"}})["id"].(string)
	before := f.member("ann", claims{"groups": "ops"})
	f.post("SetCredentialLifetime", m{"seconds": 3600}) // it is stored in the same record

	second := f.post("CreateAdminToken", m{"name": "viewers", "scope": []string{"*"}})["id"].(string)
	for _, v := range []*visitor{before, f.member("ann", claims{"groups": "ops"})} {
		v.expect(http.StatusOK, "", f.address+"/v2/ListBuckets", "")
		v.expect(http.StatusForbidden, "", f.address+"/v2/ListKeys", "")
	}

	f.post("DeleteAdminToken?id="+first, nil)
	before.expect(http.StatusForbidden, "", f.address+"/v2/ListBuckets", "")
	f.refuse("use an id", claims{"groups": "ops"})

	cfg := ssoConfig(f.issuer, "")
	cfg.OIDCConsole.Admins = []string{"ops=" + second}
	f.address = "http://" + f.startAdmin(cfg).Addr().String()
	f.member("ann", claims{"groups": "ops"}).expect(http.StatusOK, "", f.address+"/v2/ListKeys", "")
}
