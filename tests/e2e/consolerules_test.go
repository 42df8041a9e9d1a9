package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// refusingProxy stands between the console and a server, and lets no change through. It refuses one
// with a precondition as outdated, and fails the test for one without.
type refusingProxy struct {
	t      *testing.T
	server *httputil.ReverseProxy
	// readOnly is the token with which other POST requests are forwarded.
	readOnly string
	// down makes all requests fail, except those for the console's modules.
	down atomic.Bool

	mu      sync.Mutex // guards refused
	refused []string
}

func newRefusingProxy(t *testing.T, s *harness.Server) *refusingProxy {
	var token struct{ SecretToken string }
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", anyJSON{"name": "reader", "scope": []string{"ReadOnly"}}, &token)
	p := &refusingProxy{t: t, readOnly: token.SecretToken, server: httputil.NewSingleHostReverseProxy(require.Value(url.Parse(s.Admin))(t))}
	p.server.ModifyResponse = func(r *http.Response) error {
		if r.StatusCode == http.StatusForbidden && r.Request.Header.Get("Authorization") != "" {
			t.Errorf("the console sent %s without a precondition", r.Request.URL.Path)
		}
		return nil
	}
	return p
}

func (p *refusingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || p.down.Load() && path.Ext(r.URL.Path) != ".js" {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))

	switch {
	case r.Method != http.MethodPost || !strings.HasPrefix(r.URL.Path, "/v2/") || bytes.Contains(body, []byte(`"dryRun":true`)):
	case r.Header.Get(adminv2.HeaderIfRevision) == "":
		r.Header.Set("Authorization", "Bearer "+p.readOnly)
	default:
		p.refuse(w, path.Base(r.URL.Path))
		return
	}
	p.server.ServeHTTP(w, r)
}

func (p *refusingProxy) refuse(w http.ResponseWriter, operation string) {
	p.mu.Lock()
	p.refused = append(p.refused, operation)
	p.mu.Unlock()

	w.WriteHeader(http.StatusPreconditionFailed)
	if err := json.NewEncoder(w).Encode(adminv2.ErrorBody{Code: adminv2.CodeOutdated, Message: "the subject changed in the meantime"}); err != nil {
		p.t.Error(err)
	}
}

func (p *refusingProxy) refusals() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.refused)
}

// trackRequests defines settled(), which waits until the page has acted on all its responses.
const trackRequests = `
	let pending = 0;
	const send = fetch;
	window.fetch = async (...request) => {
		pending++;
		try {
			const response = await send(...request);
			const body = await response.clone().text();
			return Object.assign(response, { text: async () => body, json: async () => JSON.parse(body) });
		} finally { pending--; }
	};
	window.settled = async () => { do await new Promise((w) => setTimeout(w, 5)); while (pending > 0); };`

// actionsOf defines actions(), which returns the buttons of the page, without those that only sort.
const actionsOf = `const actions = () => [...document.querySelectorAll('main button')].filter((e) => e.offsetParent && !e.disabled && !e.closest('th'));`

// openRoute shows a page, and waits for all its parts.
func openRoute(b *consoletest.Browser, route string) {
	b.Eval(`const old = document.querySelector('main > div:last-child');
		if (location.hash === args[0]) dispatchEvent(new Event('hashchange')); else location.hash = args[0];
		await until(() => !old.isConnected && document.activeElement.matches('main h1'));
		await settled();`, route)
}

// checkAge checks that every view of the page is marked as out of date while it cannot be loaded.
func checkAge(t *testing.T, b *consoletest.Browser, proxy *refusingProxy, route string) {
	const reload = `dispatchEvent(new Event('online')); await settled();`
	proxy.down.Store(true)
	got := b.Eval(reload + `return document.querySelector('.age strong')?.innerText + ' ' + document.querySelectorAll('.view:not(.outdated)').length;`)
	if want := "This page is out of date. 0"; got != want {
		t.Errorf("%s without a server: got the notice and the number of current views %q, want %q", route, got, want)
	}

	proxy.down.Store(false)
	b.Eval(reload + `await until(() => !document.querySelector('.age, .outdated'));`)
}

// checkForms presses every button of the page, and confirms each dialog that follows. A refused
// change must be reported in the topmost dialog, or in the list of transfers.
func checkForms(t *testing.T, b *consoletest.Browser, proxy *refusingProxy, route, name string) {
	for label := range strings.Lines(b.Eval(actionsOf + `return [...new Set(actions().map(text))].join('\n');`)) {
		label = strings.TrimSpace(label)
		before := len(proxy.refusals())
		opened := b.Eval(actionsOf+`actions().find((e) => text(e) === args[0])?.click(); await settled(); return top() !== document.body;`, label)
		if opened == "false" {
			continue
		}

		reported := b.Eval(`const count = (e) => e.innerText.split('This was not saved').length - 1;
			const earlier = count(document.body) - count(top()); // in the list of transfers
			const refusal = () => count(top()) > (top() === document.body ? earlier : 0);
			for (let confirmed; top() !== confirmed && top() !== document.body && !refusal(); await settled()) {
				confirmed = top();
				for (const e of confirmed.querySelectorAll('input:invalid')) e.value = e.type === 'datetime-local' ? '2020-01-01T00:00' : args[0];
				confirmed.querySelector('button.first, button.danger')?.click();
			}
			return refusal();`, harness.Bucket)
		if refused := len(proxy.refusals()) > before; refused != (reported == "true") {
			t.Errorf("%s, %s: the change was refused: %t, but the dialog says so: %s", route, label, refused, reported)
		}

		b.CheckLayout(name + "-" + fileName(label))
		b.Eval(`while (top() !== document.body) { top().dispatchEvent(new Event('cancel')); await settled(); }`)
	}
}

var idOrOtherCharacter = regexp.MustCompile(`(GK)?[0-9a-f]{16,}|[^A-Za-z]`)

// fileName identifies a route or a label without its ids.
func fileName(text string) string {
	return strings.Trim(idOrOtherCharacter.ReplaceAllString(text, "-"), "-")
}

// startFurnishedServer returns a server on which the console shows most of its buttons.
func startFurnishedServer(t *testing.T) *harness.Server {
	s := harness.Start(t, "HANGAR_EVENT_TARGETS=orders=http://"+harness.FreeAddr(t))
	require.NoError(t, put(harness.Context(t), harness.SDK(s.S3), "notes.txt", []byte("text")))
	s.AdminCall(http.MethodPost, "/v2/UpdateBucket?id="+bucketID(t, s, harness.Bucket), json.RawMessage(`{"settings":{"versioning":"Enabled","maxBytes":1000000,
		"lifecycle":[{"id":"large","enabled":true,"prefix":"tmp/","largerThan":1048576,"tags":[{"key":"class","value":"scratch"}],"expireAfterDays":9}]}}`), nil)
	s.AdminCall(http.MethodPost, "/v2/SetPolicy", json.RawMessage(`{"name":"auditors","document":{"Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}]}}`), nil)
	stageZone(s, "attic")
	return s
}

// stageZone stages the move of all storage nodes to a zone.
func stageZone(s *harness.Server, zone string) {
	var l adminv2.ClusterLayout
	s.AdminCall(http.MethodGet, "/v2/GetClusterLayout", nil, &l)
	var update adminv2.LayoutUpdate
	for _, r := range l.Roles {
		if r.Capacity != nil {
			update.Roles = append(update.Roles, adminv2.RoleChange{ID: r.ID, Zone: &zone, Capacity: r.Capacity})
		}
	}
	s.AdminCall(http.MethodPost, "/v2/UpdateClusterLayout", update, nil)
}

// TestConsoleRulesOnEveryPage follows the console's links, so it covers a new page or form by itself.
// Each page must know its age and fit a phone. Each change must name the state that the page showed.
func TestConsoleRulesOnEveryPage(t *testing.T) {
	t.Parallel()
	proxy := newRefusingProxy(t, startFurnishedServer(t))
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	b := consoletest.Open(t)
	b.SignIn(front.URL, harness.AdminToken)
	b.Eval(trackRequests)

	visited := map[string]bool{}
	for routes := []string{"#/overview"}; len(routes) > 0; routes = routes[1:] {
		route, name := routes[0], fileName(routes[0])
		if strings.Count(route, "/") == 2 {
			name += "-one"
		}
		if visited[name] {
			continue
		}
		visited[name] = true

		openRoute(b, route)
		routes = append(routes, strings.Fields(b.Eval(`return [...document.querySelectorAll('a[href^="#/"]')].map((a) => a.hash).join(' ');`))...)
		b.CheckLayout("page-" + name)
		checkAge(t, b, proxy, route)
		if strings.Contains(route, "/files") { // its changes are S3 requests, with tests of their own
			continue
		}
		if hidden := b.Eval(`return [...document.querySelectorAll('main .optional.does')].length;`); hidden != "0" {
			t.Errorf("%s hides %s actions on a phone", route, hidden)
		}
		checkForms(t, b, proxy, route, "form-"+name)
	}

	for _, operation := range []string{"CreateBucket", "UpdateBucket", "UpdateKey", "DeleteKey", "SetPolicy", "ApplyClusterLayout", "DeleteAdminToken"} {
		if !slices.Contains(proxy.refusals(), operation) {
			t.Errorf("no form has sent %s: the test misses pages or buttons", operation)
		}
	}

	// An open page notices an outage by itself.
	openRoute(b, "#/overview")
	proxy.down.Store(true)
	b.Shows("out of date", "Last updated at")
	b.CheckLayout("outdated")
}
