package admin_test

import (
	"fmt"
	"strings"
	"testing"
)

// TestImportUsers: an import changes no existing record, and creates no access key with a missing
// policy.
func TestImportUsers(t *testing.T) {
	t.Parallel()
	s := start(t)
	first := s.boot().Key
	policy := func(effect string, more m) m {
		statement := m{"Effect": effect, "Action": []string{"s3:GetObject"}, "Resource": []string{"arn:aws:s3:::*"}}
		if more != nil {
			statement["Condition"] = more
		}
		return m{"Version": "2012-10-17", "Statement": []m{statement}}
	}

	user := func(id, field string, names ...string) m {
		return m{"accessKeyId": id, "secretAccessKey": "12345678", field: names}
	}
	s.want(200, "POST", "/v2/ImportUsers", m{"policies": m{"taken": policy("Allow", nil)}})
	in := m{
		"policies": m{"good": policy("Allow", nil), "taken": policy("Deny", nil), "invalid": policy("Deny", m{"NoSuchOperator": m{"a": "b"}})},
		"groups":   []m{{"name": "limited", "policies": []string{"invalid"}}},
		"users": []m{
			user("ann", "policies", "good"), user("bob", "policies", "readwrite", "taken"), user("eve", "groups", "limited"), user(first.ID, "policies", "consoleAdmin"),
		},
		"serviceAccounts": []m{
			{"accessKeyId": "of-ann", "secretAccessKey": "12345678", "parent": "ann", "name": "ann"},
			{"accessKeyId": "of-first", "secretAccessKey": "12345678", "parent": first.ID},
		},
	}

	for _, counts := range []string{"3 0", "0 3"} {
		out := s.want(200, "POST", "/v2/ImportUsers", in).json
		var failed []string
		for _, text := range out["failures"].([]any) {
			name, _, _ := strings.Cut(text.(string), ":")
			failed = append(failed, name)
		}
		want := counts + " [policy invalid policy taken group limited user bob user eve user " + first.ID + " service account of-first]"
		if got := fmt.Sprint(out["created"], out["existing"], failed); got != want {
			t.Errorf("got %s, want %s: %v", got, want, out)
		}
	}

	for _, id := range []string{"bob", "eve", "of-first"} {
		s.want(404, "GET", "/v2/GetKeyInfo?id="+id, nil)
	}
}
