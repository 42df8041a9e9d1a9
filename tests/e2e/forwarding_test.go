package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// checkForwarding checks that policies see the real address and scheme of a proxy's clients, and
// that responses are streamed.
func checkForwarding(s minioServer, proxy string, roots *x509.CertPool) {
	const inside, outside = "127.0.5.5", "127.0.9.9"
	bucket := newBucket(s.t, s.Server)
	object := "https://" + proxyNames[0] + "/" + bucket + "/file"
	send := func(from string, r *http.Request, want int) *http.Response {
		s.t.Helper()
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		resp, err := (&http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, network, proxy)
			},
		}).RoundTrip(r)

		require.NoError(s.t, err)
		s.t.Cleanup(func() { resp.Body.Close() })
		if resp.StatusCode != want {
			s.t.Errorf("%s from %s with %v: %s, want %d", r.Method, from, r.Header, resp.Status, want)
		}
		return resp
	}
	s.must(s.signed(minioRoot, "PUT", s.S3+"/"+bucket+"?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::`+bucket+
		`/*","Condition":{"IpAddress":{"aws:SourceIp":"`+inside+`/32"},"Bool":{"aws:SecureTransport":"true"}}}}`))
	send(outside, s.signed(minioRoot, "PUT", object, "content"), http.StatusOK)
	send(inside, s.request("GET", object, "", "X-Forwarded-For", outside, "X-Forwarded-Proto", "http"), http.StatusOK)
	send(outside, s.request("GET", object, ""), http.StatusForbidden)
	send(outside, s.request("GET", object, "", "X-Forwarded-For", inside, "X-Real-Ip", inside, "Forwarded", "for="+inside), http.StatusForbidden)

	// A stream of events never ends, so a proxy that buffers responses would deliver nothing.
	events := send(inside, s.signed(minioRoot, "GET", strings.TrimSuffix(object, "/file")+"?events=s3:ObjectCreated:*&ping=1", ""), http.StatusOK)
	_, err := io.ReadFull(events.Body, make([]byte, 1))
	require.NoError(s.t, err)
}

// startOnOneHost runs the manual's nginx configuration for a console on the host of S3, and uploads
// the public page /pages/page.html.
func startOnOneHost(t *testing.T, addr string, env ...string) *harness.Server {
	t.Helper()
	origin := "http://" + addr
	s := startMinIOMode(t, env...)
	manual, err := os.ReadFile("../../docs/reference/proxies.md")
	require.NoError(t, err)
	location := bytes.Replace(regexp.MustCompile(`location /minio/ui/ {[^}]*}`).Find(manual), []byte("http://127.0.0.1:3903"), []byte(s.Admin), 1)
	startNginx(t, fmt.Sprintf("server { listen %s; %s location / { proxy_pass %s; proxy_set_header Host $http_host; } }", addr, location, s.S3), addr)
	s.must(s.signed(minioRoot, "PUT", origin+"/pages", ""))
	s.must(s.signed(minioRoot, "PUT", origin+"/pages/page.html", "<p>uploaded", "Content-Type", "text/html"))
	s.must(s.signed(minioRoot, "PUT", origin+"/pages?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::pages/*"}}`))
	return s.Server
}

const useSession = `return (await fetch('/minio/ui/console/me', { headers: { 'X-Hangar-Console': '1' } })).status`

func TestConsoleUnderASubPath(t *testing.T) {
	t.Parallel()
	addr := harness.FreeAddr(t)
	origin := "http://" + addr
	s := startOnOneHost(t, addr, "MINIO_BROWSER_REDIRECT_URL="+origin+"/minio/ui")

	p := openConsole(t, &harness.Server{Admin: origin + "/minio/ui"})
	p.tab.Load(origin, "nav a")
	p.script(`location.hash = '#/buckets/` + bucketID(t, s, "pages") + `/files'`)
	p.shows("page.html")
	if got := p.script(useSession); got != "200" {
		t.Errorf("the console cannot use its session: %s", got)
	}
	p.tab.Navigate(origin + "/pages/page.html")
	p.shows("uploaded")
	if p.script(useSession) == "200" {
		t.Error("an uploaded page can use the console's session")
	}
}

func TestConsoleDetectsThatItSharesItsHost(t *testing.T) {
	t.Parallel()
	addr := harness.FreeAddr(t)
	origin := "http://" + addr
	startOnOneHost(t, addr)
	b := consoletest.Open(t)
	signInWithKey := func() {
		b.Load(origin+"/minio/ui/console/", "[name=id]")
		b.Fill("Access key", minioRoot.AccessKeyID)
		b.Fill("Secret key", minioRoot.SecretAccessKey)
		b.Press("Sign in")
	}
	originOfPage := func(host string) string {
		b.Load(host+"/pages/page.html", "p")
		return b.Eval(`return origin;`)
	}

	signInWithKey()
	b.Shows("an administrator must sign in")
	if got := b.Eval(useSession); got != "403" {
		t.Errorf("a session beside pages without a sandbox: got status %s, want 403", got)
	}

	b.SignIn(origin+"/minio/ui", harness.AdminToken)
	b.Press("Sign out")
	b.Shows("Your files")
	signInWithKey()
	b.Shows("Signed in as")
	if got := originOfPage(origin); got != "null" {
		t.Errorf("an uploaded page on the console's host has the origin %s, want null", got)
	}
	if b.Eval(`try { `+useSession+` } catch { return 'blocked'; }`) == "200" {
		t.Error("an uploaded page can use the console's session")
	}

	other := strings.Replace(origin, "127.0.0.1", "localhost", 1)
	if got := originOfPage(other); got != other {
		t.Errorf("an uploaded page on another host has the origin %s, want %s", got, other)
	}
}

func TestConsoleDoesNotTrustAHostWhoseGatewayIsDown(t *testing.T) {
	t.Parallel()
	addr, gateway := harness.FreeAddr(t), harness.FreeAddr(t)
	console := "http://" + addr + "/ui"
	s := startMinIOMode(t)
	startNginx(t, fmt.Sprintf("server { listen %s; location /ui/ { proxy_pass %s/; proxy_set_header Host $http_host; } location / { proxy_pass http://%s; } }", addr, s.Admin, gateway), addr)

	b := consoletest.Open(t)
	signInWithKey := func() {
		b.Load(console+"/console/", "[name=id]")
		b.Fill("Access key", minioRoot.AccessKeyID)
		b.Fill("Secret key", minioRoot.SecretAccessKey)
		b.Press("Sign in")
	}
	signInWithKey()
	b.Shows("does not answer")

	b.SignIn(console, harness.AdminToken)
	b.Press("Sign out")
	b.Shows("Your files")
	signInWithKey()
	b.Shows("Signed in as")

	header, _ := s.must(s.signed(minioRoot, "GET", s.S3+"/", ""))
	if got := header.Get("Content-Security-Policy"); !strings.HasPrefix(got, "sandbox") {
		t.Errorf("the policy of the gateway on that host: got %q, want a sandbox", got)
	}
}

func TestServiceAccountsShareTheirUsersConsoleTransfers(t *testing.T) {
	t.Parallel()
	s := startMinIOMode(t)
	s.must(s.signed(minioRoot, "PUT", s.S3+"/videos", ""))
	s.must(s.signed(minioRoot, "PUT", s.S3+"/videos/long", strings.Repeat("x", 32<<20)))
	account := aws.Credentials{AccessKeyID: "account", SecretAccessKey: "account-secret"}
	s.mcAdmin("PUT", "add-service-account", fmt.Sprintf(`{"accessKey":%q,"secretKey":%q}`, account.AccessKeyID, account.SecretAccessKey))

	for i := range 17 {
		as := []aws.Credentials{minioRoot, account}[i%2]
		session := s.consoleSession(anyJSON{"accessKeyId": as.AccessKeyID, "secretAccessKey": as.SecretAccessKey})
		resp, err := http.DefaultClient.Do(session.object("GET", "videos", "long", ""))
		require.NoError(t, err)
		defer resp.Body.Close()
		if (resp.StatusCode == http.StatusOK) != (i < 16) {
			t.Errorf("download %d: %s", i+1, resp.Status)
		}
	}
}
