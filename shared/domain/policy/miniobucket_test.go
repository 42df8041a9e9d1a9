package policy

import (
	"testing"
)

func TestImportedBucketPolicyKeepsMinIOsMeaning(t *testing.T) {
	const anyone = `"Principal":{"AWS":["*"]},"Resource":"arn:aws:s3:::b/`
	d, dropped, err := FromMinIOBucket([]byte(`{"Statement":[
		{"Effect":"Allow","Action":"s3:*",`+anyone+`*"},
		{"Effect":"Deny","Action":"s3:GetObject",`+anyone+`private/*"},
		{"Effect":"Deny","Action":"s3:GetObject",`+anyone+`linked/*","Condition":{"StringEquals":{"aws:Referer":""}}},
		{"Effect":"Allow","Action":"s3:*",`+anyone+`*","Condition":{"StringEquals":{"aws:groups":"x"}}},
		{"Effect":"Allow","Action":"s3:*","Principal":{"AWS":["anna"]},"Resource":"arn:aws:s3:::b/*"}]}`), "b")
	if err != nil || len(dropped) != 1 || d.MayExceedMinIO() {
		t.Fatal(d, dropped, err)
	}

	for r, want := range map[*Request]Verdict{
		{Action: "s3:GetObject", Key: "k"}:                                             Allowed,
		{Action: "s3:GetObject", Key: "k", Principal: "anna"}:                          Silent,
		{Action: "s3:GetObjectVersion", Key: "private/k"}:                              Denied,
		{Action: "s3:GetObject", Key: "linked/k"}:                                      Denied,
		{Action: "s3:GetObject", Key: "linked/k", Facts: facts("aws:referer", "site")}: Allowed,
	} {
		if got := d.Judge(r); got != want {
			t.Errorf("%+v: %d, want %d", *r, got, want)
		}
	}

	if _, _, err := FromMinIOBucket([]byte(`{"Statement":[{"Effect":"Deny","Action":"s3:*",`+anyone+`*","Condition":{"Null":{"aws:groups":true}}}]}`), "b"); err == nil {
		t.Error("a Deny with an unknown condition key was dropped")
	}
}

func TestLostAdminRightsOfMinIOAreNamed(t *testing.T) {
	for actions, named := range map[string]bool{`"Action":"*"`: true, `"NotAction":"s3:PutObject"`: true, `"Action":"s3:*"`: false} {
		if got := mustMinIO(t, `{"Effect":"Allow","Resource":"*",`+actions+`}`).StricterThanMinIO(); (got != "") != named {
			t.Errorf("%s: %q", actions, got)
		}
	}
}
