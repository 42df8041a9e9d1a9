package cli_test

import (
	"strings"
	"testing"
)

func TestPublicAndPrivateBuckets(t *testing.T) {
	startServer(t)
	const (
		policy = `--setting=policy={"bucket":"photos","document":{"Version":"2012-10-17","Statement":`
		deny   = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/secret/*"}`
		allow  = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/shared/*"}`
		// folder is the statement that the console writes for a public folder.
		folder = `{"Sid":"AnybodyMayRead","Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/shared/*"}`
	)

	if _, err := run(t, "bucket", "create", "photos"); err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct{ flags, readable, failure string }{
		{"--private", "", ""},
		{"--private=false", "", ""},
		{"--public", "cat shared/cat secret/cat", ""},
		{"--public --versioning on", "cat shared/cat secret/cat", ""},
		{"--public=false", "", ""},
		{"--public --private", "", "mutually exclusive"},
		{policy + deny + "}}", "", ""},
		{"--public", "cat shared/cat", ""},
		{"--private", "", ""},
		{"--public", "cat shared/cat", ""},
		{policy + "[" + allow + "]}}", "shared/cat", ""},
		{"--private", "shared/cat", "still allow anonymous access"},
		{policy + "[" + folder + "]}}", "shared/cat", ""},
		{"--private", "", ""},
		{`--setting=publicAccessBlock={"blockPublicPolicy":true}`, "", ""},
		{"--public", "", "BlockPublicPolicy"},
		{`--setting=publicAccessBlock={"restrictPublicBuckets":true}`, "", ""},
		{"--public", "", "anonymous downloads are not allowed"},
	} {
		out, err := run(t, strings.Fields("bucket set photos "+step.flags)...)
		if (err != nil) != (step.failure != "") || err != nil && !strings.Contains(err.Error(), step.failure) {
			t.Fatalf("step %d, %s: error %v, want %q", i, step.flags, err, step.failure)
		}
		if strings.Count(out, `"Sid":"AnybodyMayRead"`) > 1 {
			t.Errorf("step %d, %s: duplicate statement:\n%s", i, step.flags, out)
		}

		var allowed []string
		for _, request := range []string{"read photos/cat", "read photos/shared/cat", "read photos/secret/cat", "list photos", "write photos/cat"} {
			if _, err := run(t, strings.Fields("access check anonymous "+request)...); err == nil {
				allowed = append(allowed, strings.TrimPrefix(request, "read photos/"))
			}
		}

		if got := strings.Join(allowed, " "); got != step.readable {
			t.Errorf("step %d, %s: anonymous access to %q, want %q", i, step.flags, got, step.readable)
		}
	}
}
