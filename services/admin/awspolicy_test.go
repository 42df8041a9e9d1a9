package admin_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestSetPolicyAcceptsPoliciesForAWS(t *testing.T) {
	s := start(t)
	s.boot()
	const objects, kmsKey = `"arn:aws:s3:::b/*"`, `"arn:aws:kms:us-east-1:111122223333:key/k"`
	statement := func(effect, actions, resources string) string {
		return `{"Action":[` + actions + `],"Effect":"` + effect + `","Resource":[` + resources + `]}`
	}
	set := func(statements string) answer {
		return s.send("POST", "/v2/SetPolicy", `{"name":"p","document":{"Version":"2012-10-17","Statement":[`+statements+`]}}`)
	}

	get := statement("Allow", `"s3:GetObject"`, objects)
	denyK2V := statement("Deny", `"k2v:*"`, `"*"`)
	for given, want := range map[string]string{
		statement("Allow", `"*","iam:*"`, `"*"`) + "," + denyK2V:                                 statement("Allow", `"*"`, `"*"`) + "," + denyK2V,
		statement("Allow", `"s3:*","s3-object-lambda:*"`, `"*"`):                                 statement("Allow", `"s3:*"`, `"*"`),
		statement("Allow", `"s3:Get*","s3:Describe*","s3:ListAccessPoints"`, `"*"`):              statement("Allow", `"s3:Get*"`, `"*"`),
		statement("Allow", `"kms:Decrypt","s3:GetObject"`, kmsKey+","+objects):                   get,
		statement("Allow", `"logs:PutLogEvents"`, `"*"`) + "," + get:                             get,
		get + "," + statement("Deny", `"iam:*","s3:DeleteObject","s3:CreateAccessPoint"`, `"*"`): get + "," + statement("Deny", `"s3:DeleteObject"`, `"*"`),
	} {
		if a := set(given); a.status != 200 {
			t.Errorf("%s: got %s, want 200", given, a.body)
			continue
		}

		var all []adminv2.NamedPolicy
		require.NoError(t, json.Unmarshal(s.want(200, "GET", "/v2/ListPolicies", nil).body, &all))
		stored := all[slices.IndexFunc(all, func(p adminv2.NamedPolicy) bool { return p.Name == "p" })]
		if !strings.Contains(string(stored.Document), "["+want+"]") {
			t.Errorf("%s: got %s, want the statements %s", given, stored.Document, want)
		}
	}

	// Dropping a misspelled action would weaken a denial.
	for _, action := range []string{"s3:DeleteObjekt", "s33:DeleteObject", "aws:s3:DeleteObject", "k2v:DeleteItems", "admn:CreateUser"} {
		a := set(statement("Deny", `"iam:*","`+action+`"`, `"*"`))
		if a.status != 400 || !strings.Contains(string(a.body), action) {
			t.Errorf("the misspelled action %s: got %d %s, want a refusal that names it", action, a.status, a.body)
		}
	}
}
