package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// harmlessButton matches the buttons that a read-only administrator may be offered.
var harmlessButton = regexp.MustCompile(`^(Copy|Show |Details of |Check access$|Denied requests$|Search$|Watch live$|Settings$)`)

func TestConsoleOfAReadOnlyAdministrator(t *testing.T) {
	t.Parallel()
	s := startSSOSite(t, openIDSecret, "HANGAR_OIDC_ADMINS=pager=on-call")
	hangarOn(t, s.Server, 0, "admin-token", "create", "on-call", "--scope", "ReadOnly")
	hangarOn(t, s.Server, 0, "people", "grant", "family", harness.Bucket, "read")
	b := s.browser
	b.Load(s.console, ".sign-in")
	s.signIn("", map[string]any{"preferred_username": "ann", "groups": []string{"pager"}})
	b.Eval(`const send = fetch;
		window.refused = [];
		window.fetch = async (...request) => { const r = await send(...request); if (r.status === 403) refused.push(r.url); return r; };`)

	checkButtons := func(page string) {
		t.Helper()
		buttons := b.Eval(`await until(() => !document.querySelector('main').innerText.includes('Loading…'));
			return [...document.querySelectorAll('main button:not(th *)')].map(text).join('\n');`)
		for name := range strings.Lines(buttons) {
			if name = strings.TrimSpace(name); !harmlessButton.MatchString(name) {
				t.Errorf("the page %s offers %q", page, name)
			}
		}
	}
	for _, page := range []string{"Machines", "Overview", "Layout", "People", "Events", "Encryption", "Requests", "Audit log", "Background work", "Admin tokens", "Keys", "Buckets"} {
		b.Visit(page)
		checkButtons(page)
	}
	b.Press(harness.Bucket)
	b.Shows("Names and address", "Group family")
	checkButtons("of a bucket")
	if b.Eval(`return document.querySelector('main a[href*="/files"]');`) != "null" {
		t.Error("the page of a bucket links to its files")
	}
	b.Eval(`location.hash = '#/keys/' + args[0];`, harness.AccessKey)
	b.Shows("May create buckets")
	checkButtons("of a key")
	b.Visit("Usage")
	b.Visit("Planner")
	if refused := b.Eval(`return refused;`); refused != "" {
		t.Errorf("the pages sent requests that were refused: %s", refused)
	}

	const send = `const r = await fetch(args[0], { method: args[1], body: args[2] || undefined, headers: { 'X-Hangar-Console': '1' } });
		return r.ok ? 'allowed' : (await r.json()).message;`
	const file = `"bucket":"` + harness.Bucket + `","key":"a"`
	for _, r := range []struct{ method, path, body, refusal string }{
		{http.MethodGet, "s3?bucket=" + harness.Bucket, "", "no access to files"},
		{http.MethodPut, "s3?bucket=" + harness.Bucket + "&key=a", "content", "no access to files"},
		{http.MethodPost, "sign", `[{"method":"GET",` + file + `}]`, "no access to files"},
		{http.MethodPost, "own/link", `{"seconds":60,` + file + `}`, "no access to files"},
		{http.MethodPost, "own/key", `{"name":"rclone","seconds":3600}`, "has no access keys"},
		{http.MethodPost, "credentials", "{}", "not an admin token"},
	} {
		if got := b.Eval(send, r.path, r.method, r.body); !strings.Contains(got, r.refusal) {
			t.Errorf("%s %s: got %q, want %q", r.method, r.path, got, r.refusal)
		}
	}
}
