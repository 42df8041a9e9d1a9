package policy

import (
	"encoding/json"
	"testing"
)

// tests/e2e/differential compares policy decisions with those of a real MinIO. The tests in this
// file cover the limits of the compatibility with MinIO.

func mustMinIO(t *testing.T, statements string) *Document {
	t.Helper()
	d, err := OfMinIO([]byte(`{"Statement":[` + statements + `]}`))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestOnlyMinIOsPoliciesHaveItsMeaning(t *testing.T) {
	const statement = `{"Effect":"Allow","Action":["s3:ListBucket","s3:PutObject"],"Resource":"arn:aws:s3:::photos/*"}`
	text, err := json.Marshal(mustMinIO(t, statement))
	var minio Document
	if err != nil || json.Unmarshal(text, &minio) != nil {
		t.Fatalf("%s: %v", text, err)
	}

	aws, err := ForKey([]byte(minio.String()))
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range []Request{{Action: "s3:ListBucket"}, {Action: "s3:PutObjectTagging", MinIOAction: "s3:PutObject", Key: "k"}} {
		r.Buckets = []string{"photos"}
		if minio.Judge(&r) != Allowed || aws.Judge(&r) != Silent {
			t.Errorf("%s: %d for MinIO, %d for AWS", r.Action, minio.Judge(&r), aws.Judge(&r))
		}
	}

	for _, action := range []string{"admin:*", "s3:ListenBucketNotification"} {
		if _, err := ForKey([]byte(`{"Statement":{"Effect":"Allow","Action":"` + action + `","Resource":"*"}}`)); err == nil {
			t.Errorf("a policy of AWS has %s", action)
		}
	}
}

func TestPatternsDoNotAllowByBucketID(t *testing.T) {
	const id = "db0123456789abcdef0123456789abcd"
	for _, c := range []struct {
		effect, resource string
		names            []string
		want             Verdict
	}{
		{"Allow", "db*", []string{"payroll", id}, Silent},
		{"Allow", "*00/*", []string{"payroll", id, id + "0000"}, Silent},
		{"Allow", id + "/*", []string{"payroll", id}, Allowed},
		{"Allow", "*", []string{id}, Allowed},
		{"Deny", "db*", []string{"payroll", id}, Denied},
	} {
		d := mustMinIO(t, `{"Effect":"`+c.effect+`","Action":"s3:*","Resource":"arn:aws:s3:::`+c.resource+`"}`)
		if got := d.Judge(&Request{Action: "s3:GetObject", Buckets: c.names, BucketID: id, Key: "k"}); got != c.want {
			t.Errorf("%s %s for %s: %d, want %d", c.effect, c.resource, c.names, got, c.want)
		}
	}
}

func TestClaimsNeverWidenAPolicy(t *testing.T) {
	const all = `"Resource":"*","Condition":`
	for rest, accepted := range map[string]bool{
		`"Allow","Resource":"arn:aws:s3:::${jwt:sub}*"`:                  true,
		`"Allow",` + all + `{"StringLike":{"jwt:sub":"*"}}`:              true,
		`"Allow",` + all + `{"StringLike":{"aws:userid":"*${jwt:sub}"}}`: true,
		`"Allow","NotResource":"arn:aws:s3:::${jwt:sub}*"`:               false,
		`"Allow",` + all + `{"StringNotEquals":{"jwt:sub":"x"}}`:         false,
		`"Allow",` + all + `{"StringEqualsIfExists":{"ldap:user":"x"}}`:  false,
		`"Deny","Resource":"arn:aws:s3:::${jwt:sub}*"`:                   false,
	} {
		d, err := OfMinIO([]byte(`{"Statement":{"Action":"s3:*","Effect":` + rest + `}}`))
		if (err == nil) != accepted {
			t.Errorf("%s: %v", rest, err)
		} else if accepted && d.Judge(&Request{Action: "s3:GetObject", Buckets: []string{"photos"}, Key: "k", Facts: facts("aws:userid", "anna")}) != Silent {
			t.Errorf("%s allows something", rest)
		}
	}
}
