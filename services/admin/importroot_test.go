package admin_test

import "testing"

// An import with a key other than MinIO's root key does not know the root user's name, so the root
// user's service accounts seem to have moved to a user that was not imported.
func TestImportUsersKeepsAccountOfUnknownParent(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	account := func(parent string) []m {
		return []m{{"accessKeyId": "of-root", "secretAccessKey": "12345678", "parent": parent}}
	}
	s.want(200, "POST", "/v2/ImportUsers", m{
		"source": "old", "users": []m{{"accessKeyId": "ann", "secretAccessKey": "12345678"}}, "serviceAccounts": account("ann"),
	})

	out := s.want(200, "POST", "/v2/ImportUsers", m{"source": "old", "serviceAccounts": account("unknown")}).json
	if failures, _ := out["failures"].([]any); len(failures) != 1 {
		t.Errorf("got %v, want one failure", out)
	}
	s.want(200, "GET", "/v2/GetKeyInfo?id=of-root", nil)
}
