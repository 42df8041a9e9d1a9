package admin_test

import (
	"fmt"
	"testing"
)

// The cluster stores no digest of a secret, and must still tell which side has changed it.
func TestImportUsersComparesSecrets(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	run := func(source, secret, want string) {
		t.Helper()
		out := s.want(200, "POST", "/v2/ImportUsers", m{"source": source, "users": []m{{"accessKeyId": "ann", "secretAccessKey": secret}}}).json
		if out[want] == nil || fmt.Sprint(out[want]) == "0" {
			t.Fatalf("import of %s: got %v, want %s", secret, out, want)
		}
	}

	run("old", "first-secret", "created")
	run("old", "second-secret", "updated")
	run("other", "third-secret", "failures")

	s.want(200, "POST", "/v2/SetKeySecret", m{"accessKeyId": "ann", "secretAccessKey": "applied-secret"})
	run("old", "second-secret", "failures")
	s.want(200, "POST", "/v2/RenewKey?id=ann", m{})
	run("old", "second-secret", "newer")
}

// A user from an import that left no record, as that of release 1.3, must not pass for a new one.
func TestImportUsersDoesNotExplainOlderUsers(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	s.want(200, "POST", "/v2/ImportUsers", m{"users": []m{{"accessKeyId": "ann", "secretAccessKey": "12345678", "policies": []string{"readonly"}}}})

	for range 2 {
		out := s.want(200, "POST", "/v2/ImportUsers", m{"source": "old", "all": []string{}}).json
		if got := fmt.Sprint(out["unexplained"], out["newer"]); got != "[user ann] <nil>" {
			t.Errorf("got %v, want ann as unexplained", out)
		}
	}
}
