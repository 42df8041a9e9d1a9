package admin_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// TestImportUsers: an import without an agreed state changes no existing record, and creates no access
// key with a missing policy.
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

// TestImportUsersRefusesTheNameOfAKey: commands accept a key's name in place of its id, so a new id
// must differ from all names, including those of service accounts.
func TestImportUsersRefusesTheNameOfAKey(t *testing.T) {
	t.Parallel()
	s := start(t)
	first := s.boot().Key
	s.want(200, "POST", "/v2/UpdateKey?id="+first.ID, m{"name": "backup"})
	s.want(200, "POST", "/v2/ImportUsers", m{
		"users":           []m{{"accessKeyId": "ann", "secretAccessKey": "12345678"}},
		"serviceAccounts": []m{{"accessKeyId": "of-ann", "secretAccessKey": "12345678", "parent": "ann", "name": "laptop"}},
	})

	importUser := func(id, want string) {
		t.Helper()
		out := s.want(200, "POST", "/v2/ImportUsers", m{"users": []m{{"accessKeyId": id, "secretAccessKey": "12345678"}}}).json
		if got := fmt.Sprint(out["created"], out["failures"]); got != want {
			t.Errorf("%s: got %s, want %s", id, got, want)
		}
	}
	importUser("backup", `0 [user backup: "backup" is the name of the access key `+first.ID+`: choose another one]`)
	importUser("laptop", `0 [user laptop: "laptop" is the name of the access key of-ann: choose another one]`)
	importUser("lap", "1 <nil>")

	s.want(200, "POST", "/v2/UpdateKey?id="+first.ID, m{"name": "backup\x00old"})
	s.want(200, "POST", "/v2/DeleteKey?id=of-ann", nil)
	importUser("backup", "1 <nil>")
	importUser("laptop", "1 <nil>")
}

// TestImportUsersIsLinear checks that the allocations for a user do not grow with the users and
// policies that were imported before. It counts for the whole process, so it is not parallel.
func TestImportUsersIsLinear(t *testing.T) {
	s := start(t)
	s.boot()

	const batches, size = 6, 40
	policies := func(batch int) m {
		all := m{}
		for i := range size {
			name := fmt.Sprint("user-", batch, "-", i)
			all[name] = m{"Version": "2012-10-17", "Statement": []m{{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::" + name + "/*"}}}
		}
		return all
	}

	var allocations [batches]uint64
	for batch := range batches {
		in := m{"policies": policies(batch)}
		s.want(200, "POST", "/v2/ImportUsers", in)

		var users []m
		for name := range policies(batch) {
			users = append(users, m{"accessKeyId": name, "secretAccessKey": "12345678", "policies": []string{name}})
		}
		in["users"] = users

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		out := s.want(200, "POST", "/v2/ImportUsers", in).json
		runtime.ReadMemStats(&after)
		if out["created"] != float64(size) {
			t.Fatalf("batch %d: %v", batch, out)
		}
		allocations[batch] = after.Mallocs - before.Mallocs
	}

	t.Log(allocations)
	if first, last := allocations[0], allocations[batches-1]; last > first+first/2 {
		t.Errorf("the allocations grow with each batch: %d", allocations)
	}
}
