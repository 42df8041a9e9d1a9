package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// tick sets the checkbox whose label begins with the given text.
func tick(b *consoletest.Browser, label string, checked bool) {
	b.Eval(`const { control } = await until(() => [...top().querySelectorAll('label.check')].find((e) => e.offsetParent && text(e).startsWith(args[0])));
		if (control.checked !== args[1]) control.click();`, label, checked)
}

// shownFields returns the labels of the dialog's visible fields, with an x for a ticked checkbox.
func shownFields(b *consoletest.Browser) string {
	return b.Eval(`await until(() => top() !== document.body);
		return [...top().querySelectorAll('label')].filter((e) => e.offsetParent).map((e) => text(e).split('\n')[0] + (e.control.checked ? ' x' : '')).join(', ');`)
}

func TestConsoleGrantsWhatItShows(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	wantFields := func(want string) {
		t.Helper()
		if got := shownFields(b); got != want {
			t.Errorf("the form shows %q, want %q", got, want)
		}
	}

	b.Visit("Admin tokens")
	for name, want := range map[string][]string{"typed": {"ListBuckets", "GetBucketInfo"}, "preselected": {"ReadOnly"}} {
		b.Press("New token")
		b.Fill("Name", name)
		wantFields("Name, Scope, Expires after days")
		if name == "typed" {
			b.Fill("Scope", "")
			b.Fill("Operations of the Admin API", strings.Join(want, " "))
		}
		b.Press("Create")
		b.Press("Done")
		b.Shows(name)
		var token adminv2.TokenInfo
		s.AdminCall(http.MethodGet, "/v2/GetAdminTokenInfo?search="+name, nil, &token)
		if !slices.Equal(token.Scope, want) {
			t.Errorf("the token %s has the scope %v, want %v", name, token.Scope, want)
		}
	}

	b.Visit("Keys")
	b.Press("New key")
	wantFields("Name, Bucket, Expires after days, May create buckets")
	b.Press("Cancel")

	b.Visit("Buckets")
	b.Press("New bucket")
	b.Fill("Name", "photos")
	tick(b, "Create a key", true)
	b.Press("Create")
	b.Press("Done")
	b.Eval(`await until(() => location.hash.includes('/files'));`)
	hangarOn(t, s, 0, "access", "check", "photos", "write", "photos/a")
	hangarOn(t, s, 1, "access", "check", "photos", "administer", "photos")

	hangarOn(t, s, 0, "bucket", "allow", "photos", "photos", "--owner")
	hangarOn(t, s, 0, "key", "create", "scanner", "--bucket", "photos", "--prefix", "in/", "--read", "--write")
	hangarOn(t, s, 0, "people", "grant", "family", "photos", "write")
	b.Visit("Buckets")
	b.Shows("group family")
	b.Press("Settings of photos")
	for name, shown := range map[string]string{"photos": "Key, Read x, Write x, Owner x", "scanner": "Key, Read x, Write x, Owner"} {
		var key adminv2.KeyInfo
		s.AdminCall(http.MethodGet, "/v2/GetKeyInfo?search="+name, nil, &key)
		b.Press("Grant access")
		b.Fill("Key", key.AccessKeyID)
		wantFields(shown)
		tick(b, "Write", false)
		tick(b, "Owner", false)
		b.Press("Grant")
		b.Shows("Access for " + name + " saved.")
		hangarOn(t, s, 0, "access", "check", name, "read", "photos/in/a")
		hangarOn(t, s, 1, "access", "check", name, "write", "photos/in/a")
		hangarOn(t, s, 1, "access", "check", name, "administer", "photos")
	}

	for _, command := range [][]string{{"access", "list", "photos"}, {"bucket", "info", "photos"}} {
		if out := hangarOn(t, s, 0, command...); !strings.Contains(out, "family (group)") {
			t.Errorf("%v omits the group:\n%s", command, out)
		}
	}
	b.Shows("Group family")
	b.Press("Revoke access of group family")
	b.Press("Remove")
	b.Eval(`await until(() => !document.querySelector('main').innerText.includes('Group family'));`)
}
