package policy

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestBindClaims(t *testing.T) {
	const text = `{"Statement":[
		{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/${jwt:preferred_username}/*"},
		{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/team/*","Condition":{"ForAnyValue:StringLike":{"jwt:groups":"staff-*"}}}]}`

	for _, c := range []struct {
		names, groups []string
		key           string
		want          Verdict
	}{
		{[]string{"ann"}, nil, "ann/x", Allowed},
		{[]string{"ann"}, nil, "bob/x", Silent},
		{[]string{`a"\<ü`}, nil, `a"\<ü/x`, Allowed},
		{[]string{"*"}, nil, "bob/x", Silent},
		{[]string{"b?b"}, nil, "bob/x", Silent},
		{[]string{"bob/private"}, nil, "bob/private/x", Silent},
		{[]string{"${aws:Referer}"}, nil, "bob/x", Silent},
		{[]string{"ann", "bob"}, nil, "ann/x", Silent},
		{[]string{""}, nil, "/x", Silent},
		{nil, nil, "/x", Silent},
		{nil, nil, "team/x", Silent},
		{nil, []string{"*"}, "team/x", Silent},
		{nil, []string{"guests", "staff-berlin"}, "team/x", Allowed},
	} {
		bound := require.Value(BindClaims([]byte(text), map[string][]string{"preferred_username": c.names, "groups": c.groups}))(t)
		request := &Request{Action: "s3:GetObject", Buckets: []string{"b"}, Key: c.key, Facts: func(string) []string { return []string{"bob"} }}
		if got := require.Value(OfMinIO(bound))(t).Judge(request); got != c.want {
			t.Errorf("user %q in the groups %q reads %s: verdict %d, want %d", c.names, c.groups, c.key, got, c.want)
		}
	}
}
