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
	for _, c := range []struct{ given, stored, dropped string }{
		{get, get, ""},
		{statement("Allow", `"*","iam:*"`, `"*"`) + "," + denyK2V, statement("Allow", `"*"`, `"*"`) + "," + denyK2V, "iam:*"},
		{statement("Allow", `"s3:*","s3-object-lambda:*"`, `"*"`), statement("Allow", `"s3:*"`, `"*"`), "s3-object-lambda:*"},
		{statement("Allow", `"s3:Get*","s3:Describe*","s3:ListAccessPoints"`, `"*"`), statement("Allow", `"s3:Get*"`, `"*"`), "s3:Describe* s3:ListAccessPoints"},
		{statement("Allow", `"kms:Decrypt","s3:GetObject"`, kmsKey+","+objects), get, strings.Trim(kmsKey, `"`) + " kms:Decrypt"},
		{statement("Allow", `"logs:PutLogEvents"`, `"*"`) + "," + get, get, "logs:PutLogEvents"},
	} {
		a := set(c.given)
		if a.status != 200 {
			t.Errorf("%s: got %s, want 200", c.given, a.body)
			continue
		}
		var saved adminv2.SavedPolicy
		require.NoError(t, json.Unmarshal(a.body, &saved))
		if got := strings.Join(saved.Dropped, " "); got != c.dropped {
			t.Errorf("%s: got the dropped parts %q, want %q", c.given, got, c.dropped)
		}

		var all []adminv2.NamedPolicy
		require.NoError(t, json.Unmarshal(s.want(200, "GET", "/v2/ListPolicies", nil).body, &all))
		stored := all[slices.IndexFunc(all, func(p adminv2.NamedPolicy) bool { return p.Name == "p" })]
		if !strings.Contains(string(stored.Document), "["+c.stored+"]") {
			t.Errorf("%s: got %s, want the statements %s", c.given, stored.Document, c.stored)
		}
	}

	// An unknown action may be misspelled, and dropping it would weaken a denial.
	for _, action := range []string{"s3:DeleteObjekt", "s33:DeleteObject", "aws:s3:DeleteObject", "k2v:DeleteItems", "admn:CreateUser", "iam:*", "s3:CreateAccessPoint"} {
		a := set(statement("Allow", `"s3:*","iam:*"`, `"*"`) + "," + statement("Deny", `"`+action+`"`, `"*"`))
		if a.status != 400 || !strings.Contains(string(a.body), action) {
			t.Errorf("a Deny of %s: got %d %s, want a refusal that names it", action, a.status, a.body)
		}
	}
}
