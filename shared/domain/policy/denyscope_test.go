package policy

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestDenyScopeSelectsTheCallers(t *testing.T) {
	const read = `"Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}`
	parse := func(principal string) *Document {
		text := `{"Statement":[{"Effect":"Allow","Principal":"*",` + read + `,{"Effect":"Deny","Principal":` + principal + `,` + read + `]}`
		return require.Value(ForBucket([]byte(text), "b"))(t)
	}
	plain := parse(`"*"`)
	named := parse(`{"AWS":["user","root"]}`)
	converted := require.Value(plain.AsInMinIO(nil))(t)
	ofKey := require.Value(ForKey([]byte(`{"Statement":[{"Effect":"Deny",` + read + `]}`)))(t)

	for _, c := range []struct {
		policy *Document
		scope  DenyScope
		want   [3]Verdict // anonymous, user, root
	}{
		{plain, "", [3]Verdict{Denied, Denied, Denied}},
		{plain, DenyEveryone, [3]Verdict{Denied, Denied, Denied}},
		{plain, DenyExceptRoot, [3]Verdict{Denied, Denied, Allowed}},
		{plain, DenyAnonymous, [3]Verdict{Denied, Silent, Silent}},
		{converted, "", [3]Verdict{Denied, Silent, Silent}},
		{converted, DenyEveryone, [3]Verdict{Denied, Denied, Denied}},
		{converted, DenyExceptRoot, [3]Verdict{Denied, Denied, Silent}},
		{named, DenyAnonymous, [3]Verdict{Allowed, Denied, Denied}},
		{named, DenyExceptRoot, [3]Verdict{Allowed, Denied, Denied}},
		{ofKey, DenyAnonymous, [3]Verdict{Denied, Denied, Denied}},
	} {
		for i, caller := range []string{"", "user", "root"} {
			r := Request{Action: "s3:GetObject", Buckets: []string{"b"}, Key: "k", Principal: caller, Root: caller == "root", DenyScope: c.scope}
			if got := c.policy.Judge(&r); got != c.want[i] {
				t.Errorf("%s with the scope %q for %q: got %v, want %v", c.policy, c.scope, caller, got, c.want[i])
			}
		}
	}
}
