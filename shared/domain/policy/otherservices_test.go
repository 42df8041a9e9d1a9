package policy

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOtherServicesGrantNothing(t *testing.T) {
	for statement, want := range map[string]string{
		`"Action":"kms:*","Resource":"*"`: "",
		`"Action":"sqs:SendMessage","Resource":"arn:aws:sqs:eu:1:q","Condition":{"Bool":{"sqs:X":true}}`:   "",
		`"Action":["kms:Decrypt","s3:GetObject"],"Resource":["arn:aws:kms:eu:1:key/*","arn:aws:s3:::b/*"]`: "s3:GetObject",
		`"Action":["kms:Decrypt","s3:GetObject"],"Resource":"arn:aws:kms:eu:1:key/*"`:                      "",
	} {
		text := []byte(`{"Version":"2012-10-17","Statement":{"Effect":"Allow",` + statement + `}}`)
		d := require.Value(ForKey(text))(t)
		require.Value(parse([]byte(d.String()), nil, false))(t) // as earlier releases read it

		var allowed []string
		for _, a := range catalogue {
			if d.Judge(&Request{Action: a.name, Principal: "k", Buckets: []string{"b"}, Key: "x"}) == Allowed {
				allowed = append(allowed, a.name)
			}
		}
		if strings.Join(allowed, " ") != want {
			t.Errorf("%s allows %v, want %q", statement, allowed, want)
		}

		session := require.Value(SessionOfMinIO(text))(t)
		for _, action := range []string{"s3:PutObject", "s3:ListBucket", "s3:GetObjectVersion", "admin:CreateUser"} {
			if want == "" && session.Judge(&Request{Action: action, Principal: "k", Buckets: []string{"b"}, Key: "x"}) == Allowed {
				t.Errorf("as a session policy of MinIO, %s allows %s, want nothing", statement, action)
			}
		}
	}
}

func TestSyntaxErrorsNameTheLine(t *testing.T) {
	_, err := ForKey([]byte("{\n \"Id\": \"ü\" x\n}"))
	if err == nil || !strings.Contains(err.Error(), "line 2, column 12") {
		t.Errorf("got %v, want an error at line 2, column 12", err)
	}
}

func TestStoredDenyKeepsItsMeaning(t *testing.T) {
	const text = `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::b"}]}`
	aws := require.Value(ForBucket([]byte(text), "b"))(t)
	converted := require.Value(aws.AsInMinIO(nil))(t)

	for name, c := range map[string]struct {
		previous *Document
		want     Verdict
	}{"no policy": {nil, Silent}, "MinIO's meaning": {converted, Silent}, "AWS's meaning": {aws, Denied}} {
		var d Document
		stored := require.Value(require.Value(aws.AsInMinIO(c.previous))(t).MarshalJSON())(t)
		require.NoError(t, d.UnmarshalJSON(stored))

		user := d.Judge(&Request{Action: "s3:ListBucket", Principal: "k"})
		visitor := d.Judge(&Request{Action: "s3:ListBucket"})
		if user != c.want || visitor != Denied || d.Written() != text {
			t.Errorf("after %s: user %v, visitor %v, text %s; want %v, %v and the same text", name, user, visitor, d.Written(), c.want, Denied)
		}
	}
}
