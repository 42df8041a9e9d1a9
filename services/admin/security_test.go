package admin_test

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Every operation, with every kind of token that must not open it, and with the
// one that does.
func TestTokensOpenWhatTheyShould(t *testing.T) {
	t.Parallel()
	c := readContract(t)
	s := start(t)
	s.boot()
	token := func(name string, scope ...string) (secret, id string) {
		t.Helper()
		secret, made, _, err := s.store.CreateToken(s.ctx(), catalog.Token{Name: name, Scope: scope})
		if err != nil {
			t.Fatal(err)
		}
		return secret, made.ID
	}
	past := time.Now().Add(-time.Minute)
	expired, _, _, err := s.store.CreateToken(s.ctx(), catalog.Token{Name: "old", Scope: []string{"*"}, Expiration: &past})
	if err != nil {
		t.Fatal(err)
	}
	deleted, id := token("deleted", "*")
	right := map[string]string{}
	for _, name := range c.names() {
		right[name], _ = token(name, name)
	}
	none, _ := token("none")
	everything, _ := token("everything", "*")
	s.want(200, "POST", "/v2/DeleteAdminToken?id="+id, nil) // waits until all of that is known here

	admin := s.token
	for _, name := range c.names() {
		o := c.operations[name]
		wrong := right["ListKeys"]
		if name == "ListKeys" {
			wrong = right["ListBuckets"]
		}
		for what, tok := range map[string]string{
			"no token": "", "a garbage token": "x", "a token that is too long": admin + "x", "a token that is too short": admin[:len(admin)-1],
			"half a token": strings.Split(everything, ".")[0] + ".", "an altered token": everything[:len(everything)-1] + "x",
			"a token of wrong scope": wrong, "a token of no scope": none, "an expired token": expired, "a deleted token": deleted,
		} {
			s.token = tok
			a := s.call(o.method, o.path, nil)
			if name == "GetCurrentAdminTokenInfo" { // it is about the token, whatever that may
				want := map[string]int{"no token": http.StatusBadRequest, "a token of wrong scope": http.StatusOK, "a token of no scope": http.StatusOK}[what]
				if a.status != cmp.Or(want, http.StatusForbidden) {
					t.Errorf("%s with %s: %d %s", name, what, a.status, a.body)
				}
				continue
			}
			switch {
			case o.open && a.status == http.StatusForbidden:
				t.Errorf("%s with %s: refused", name, what)
			case !o.open && (a.status != http.StatusForbidden || a.json["code"] != "AccessDenied" || a.json["path"] != o.path || a.json["region"] != "hangar"):
				t.Errorf("%s with %s: %d %s", name, what, a.status, a.body)
			}
		}
		for what, tok := range map[string]string{"the admin token": admin, "a token of its scope": right[name], "a token for everything": everything} {
			s.token = tok
			refused := slices.Contains(needsFullScope, name) && what == "a token of its scope"
			if a := s.call(o.method, o.path, nil); (a.status == http.StatusForbidden) != refused {
				t.Errorf("%s with %s: %s", name, what, a.body)
			}
		}
	}
	for _, path := range []string{"/v2/Unknown", "/v2/ListKeys/"} {
		s.token = ""
		if a := s.call("GET", path, nil); a.status != http.StatusBadRequest {
			t.Errorf("%s without a token: %d", path, a.status)
		}
	}
	s.want(400, "PUT", "/v2/ListKeys", nil)
	s.token = "metrics-token"
	if a := s.want(200, "GET", "/metrics", nil); !strings.Contains(string(a.body), "hangar_admin_requests_total") {
		t.Error("no metrics")
	}
	s.want(403, "GET", "/v2/ListKeys", nil)
}

// A server that is cut off cannot tell whether a token was revoked meanwhile.
func TestACutOffServerTrustsItsOwnTokenOnly(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	made := s.want(200, "POST", "/v2/CreateAdminToken", m{"scope": []string{"ListKeys", "Metrics"}}).json["secretToken"].(string)
	s.token = made
	s.want(200, "GET", "/v2/ListKeys", nil)
	s.srv.Shutdown()
	require.Until(t, "the token is answered with 503", func() bool {
		return s.call("GET", "/v2/ListKeys", nil).status == http.StatusServiceUnavailable
	}, require.Within(30*time.Second))
	s.want(200, "GET", "/metrics", nil)
	s.want(403, "GET", "/v2/ListBuckets", nil)
	s.token = token
	s.want(200, "GET", "/v2/ListKeys", nil)
}

// Who may make tokens cannot make one that may more than the maker's.
func TestATokenGivesAwayNoMoreThanItHas(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	scope := []string{"CreateAdminToken", "UpdateAdminToken", "ListKeys"}
	soon := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	maker := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "maker", "scope": scope, "expiration": soon}).json
	other := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "other", "scope": []string{"ListBuckets"}}).json
	s.token = maker["secretToken"].(string)
	child := s.want(200, "POST", "/v2/CreateAdminToken", m{}).json
	if got := child["scope"].([]any); len(got) != len(scope) || child["expiration"] != soon.Format(time.RFC3339) {
		t.Errorf("%v", child)
	}
	child = s.want(200, "POST", "/v2/CreateAdminToken", m{"scope": []string{"ListKeys"}}).json
	for _, bad := range []m{
		{"scope": []string{"*"}}, {"scope": []string{"ListKeys", "ListBuckets"}},
		{"neverExpires": true}, {"expiration": soon.Add(time.Minute)},
	} {
		s.want(403, "POST", "/v2/CreateAdminToken", bad)
		s.want(403, "POST", "/v2/UpdateAdminToken?id="+child["id"].(string), bad)
		s.want(403, "POST", "/v2/UpdateAdminToken?id="+maker["id"].(string), bad)
	}
	s.want(403, "POST", "/v2/UpdateAdminToken?id="+other["id"].(string), m{"name": "mine now"})
	s.want(200, "POST", "/v2/UpdateAdminToken?id="+child["id"].(string), m{"scope": []string{}})
}

// Secrets are answered where they are asked for, stored hashed if they are
// tokens, and never logged, also not of requests that fail.
func TestSecretsStayWhereTheyBelong(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	log := &buffer{}
	url := s.logging(log)
	s.url = url
	const secret = "secret-of-an-imported-key"
	key := s.want(200, "POST", "/v2/ImportKey", m{"accessKeyId": "GKimported1", "secretAccessKey": secret}).json
	s.want(409, "POST", "/v2/ImportKey", m{"accessKeyId": "GKimported1", "secretAccessKey": secret})
	made := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "n"}).json["secretToken"].(string)
	own := s.want(200, "POST", "/v2/CreateKey", m{}).json
	id := own["accessKeyId"].(string)
	if key["secretAccessKey"] != nil || own["secretAccessKey"] == nil {
		t.Error("the secret of a new key is not answered, or that of an imported one is")
	}
	random := strings.Split(made, ".")[1]
	secrets := []string{secret, own["secretAccessKey"].(string), random, token, "metrics-token"}
	for _, path := range []string{"/v2/ListKeys", "/v2/GetKeyInfo?id=" + id, "/v2/GetKeyInfo?id=GKimported1", "/v2/ListAdminTokens", "/v2/ListBuckets", "/v2/GetKeyInfo?id=" + id + "&showSecretKey=false"} {
		refuse(t, path, string(s.want(200, "GET", path, nil).body), secrets)
	}
	refuse(t, "UpdateKey", string(s.want(200, "POST", "/v2/UpdateKey?id="+id, m{"name": "x"}).body), secrets)
	export := filepath.Join(t.TempDir(), "export")
	if err := s.mirrors[0].Export(export); err != nil {
		t.Fatal(err)
	}
	stored, err := os.ReadFile(export)
	if err != nil || !strings.Contains(string(stored), strings.Split(made, ".")[0]) || strings.Contains(string(stored), random) {
		t.Errorf("a token's secret is stored: %v", err)
	}
	s.call("POST", "/v2/ImportKey?secret="+secret, m{"accessKeyId": 3, "secretAccessKey": secret})
	// A failure that is logged: this process has no metadata service.
	s.want(503, "GET", "/v2/GetBucketInfo?globalAlias=first&secret="+secret, nil)
	if log.String() == "" {
		t.Error("nothing was logged, so this looked at nothing")
	}
	refuse(t, "the log", log.String(), secrets)
}

func refuse(t *testing.T, where, text string, secrets []string) {
	t.Helper()
	for _, secret := range secrets {
		if strings.Contains(text, secret) {
			t.Errorf("%s holds a secret: %s", where, text)
		}
	}
}

// buffer collects a log.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer // guarded by mu
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// logging starts an admin process that logs everything, and returns where it
// answers.
func (s *site) logging(to *buffer) (url string) {
	s.t.Helper()
	conn, mirror := s.join("admin", nil)
	svc, err := admin.New(s.ctx(), admin.Config{Addr: "127.0.0.1:0", Token: token, MetricsToken: "metrics-token"}, admin.Deps{
		Conn: conn, Mirror: mirror, Log: slog.New(slog.NewJSONHandler(to, &slog.HandlerOptions{Level: slog.LevelDebug})),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.run(svc.Run)
	<-svc.Ready()
	return "http://" + svc.Addr().String()
}

// Bodies and headers are bounded, and what is too large is refused before it is
// looked at.
func TestRequestsAreBounded(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	many := make([]string, 1001)
	for i := range many {
		many[i] = strings.Repeat("00", 32)
	}
	s.want(400, "POST", "/v2/PurgeBlocks?node=*", many)
	s.want(400, "POST", "/v2/ConnectClusterNodes", many)
	s.want(400, "POST", "/v2/CreateAdminToken", m{"name": strings.Repeat("x", 257)})
	s.want(400, "POST", "/v2/CreateKey", m{"name": strings.Repeat("x", 257)})
	s.want(400, "GET", "/v2/InspectObject?bucketId="+strings.Repeat("0", 32)+"&key="+strings.Repeat("x", 1025), nil)
	s.want(400, "GET", "/check?domain="+strings.Repeat("x", 254), nil)
	for tok, want := range map[string]int{s.token: http.StatusRequestEntityTooLarge, "": http.StatusForbidden} {
		for what, body := range map[string]io.Reader{"by length": bytes.NewReader(make([]byte, 2<<20)), "in chunks": io.LimitReader(zeros{}, 2<<20)} {
			req, err := http.NewRequestWithContext(s.ctx(), http.MethodPost, s.url+"/v2/CreateKey", body)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "Bearer "+tok)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				continue // the server may close the connection instead
			}
			if resp.StatusCode != want {
				t.Errorf("%d for a body of 2 MiB %s with token %q", resp.StatusCode, what, tok)
			}
			_ = resp.Body.Close()
		}
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

// TestTheTokenComesBeforeTheBody: who shows no token is answered before a body was
// read, and a body that is cut off changes nothing.
func TestTheTokenComesBeforeTheBody(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	ask := func(tok, body string, length int, hangUp bool) string {
		t.Helper()
		conn, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "POST /v2/CreateKey HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", tok, length, body)
		if hangUp {
			if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
		}
		line, err := bufio.NewReader(conn).ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(line)
	}
	// The rest never comes. The first 8 KiB are read together with the header.
	if got := ask("x", strings.Repeat(" ", 16<<10), 1<<20, false); !strings.HasPrefix(got, "HTTP/1.1 403") {
		t.Errorf("no token: %s", got)
	}
	before := strings.Count(string(s.want(200, "GET", "/v2/ListKeys", nil).body), `"id"`)
	if got := ask(s.token, "{}", 1000, true); !strings.HasPrefix(got, "HTTP/1.1 400") { // valid as far as it came
		t.Errorf("a body that is cut off: %s", got)
	}
	if got := ask(s.token, "{}", 2, false); !strings.HasPrefix(got, "HTTP/1.1 200") {
		t.Errorf("a whole body: %s", got)
	}
	if after := strings.Count(string(s.want(200, "GET", "/v2/ListKeys", nil).body), `"id"`); after != before+1 {
		t.Errorf("%d keys became %d", before, after)
	}
}

// TestPagesOfOtherOrigins: browsers may call the API, with a token.
func TestPagesOfOtherOrigins(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	for path, want := range map[string]int{"/v2/ListKeys": 403, "/health": 200, "/v2/Nope": 400} {
		req, err := http.NewRequestWithContext(s.ctx(), http.MethodGet, s.url+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, method := range []string{http.MethodGet, http.MethodOptions} {
			req.Method = method
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			status := want
			if method == http.MethodOptions {
				status = 200
				if got := resp.Header.Get("Access-Control-Allow-Headers"); got != "authorization,content-type,X-Hangar-If-Revision" {
					t.Errorf("%s: headers %q", path, got)
				}
			} else if got := resp.Header.Get("Access-Control-Expose-Headers"); !strings.Contains(got, "X-Hangar-Revision") {
				t.Errorf("%s: got the exposed headers %q, want the revision among them", path, got)
			}
			if resp.StatusCode != status && path != "/health" || resp.Header.Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("%s %s: %d %v", method, path, resp.StatusCode, resp.Header)
			}
		}
	}
}
