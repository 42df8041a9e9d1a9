package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// TestConsoleFirstClick uses separate processes, where the admin service has to find a gateway.
func TestConsoleFirstClick(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "1")
	consoletest.FirstClick(t, c.Admin, harness.AdminToken, http.DefaultClient)
}

// consoleSession sends the requests that the console's pages send.
type consoleSession struct {
	minioServer
	signIn http.Header
}

func (s minioServer) consoleSession(credentials anyJSON) consoleSession {
	s.t.Helper()
	body, err := json.Marshal(credentials)
	require.NoError(s.t, err)
	header, _ := s.must(s.inConsole(nil, http.MethodPost, "/console/login", string(body)))
	return consoleSession{s, header}
}

// tokenSession creates an admin token and signs in with it.
func (s minioServer) tokenSession(name string, scope ...string) (session consoleSession, tokenID string) {
	s.t.Helper()
	var token struct{ ID, SecretToken string }
	s.adminAPI("CreateAdminToken", anyJSON{"name": name, "scope": scope}, &token)
	return s.consoleSession(anyJSON{"token": token.SecretToken}), token.ID
}

func (c consoleSession) object(method, bucket, key, body string) *http.Request {
	return c.inConsole(c.signIn, method, "/console/s3?"+url.Values{"bucket": {bucket}, "key": {key}}.Encode(), body)
}

// share returns a presigned URL for the server's HTTPS port.
func (c consoleSession) share(bucket, key string) string {
	c.t.Helper()
	ask := fmt.Sprintf(`[{"method":"GET","bucket":%q,"key":%q,"seconds":3600,"endpoint":%q}]`, bucket, key, strings.Replace(c.S3, "http:", "https:", 1))
	_, body := c.must(c.inConsole(c.signIn, http.MethodPost, "/console/sign", ask))
	var links []string
	require.NoError(c.t, json.Unmarshal([]byte(body), &links))
	return links[0]
}

// consoleFiles is a server with an S3 certificate that the admin service does not trust.
type consoleFiles struct {
	minioServer
	admin consoleSession
	// The client `https` trusts the S3 port's certificate.
	https *http.Client
}

// TestConsoleFiles checks the forwarding of the console's S3 requests, without a browser.
func TestConsoleFiles(t *testing.T) {
	t.Parallel()
	secrets := t.TempDir()
	harness.Command(t, nil, harness.Bin(t, "hangar"), "init", "secrets", "--data", secrets, "--host", "127.0.0.1")
	certificate := filepath.Join(secrets, "balancer", "tls.pem")
	server := harness.Start(t, "HANGAR_TLS_CERT="+certificate, "HANGAR_TLS_KEY="+certificate, "HANGAR_ADMIN_TRUSTED_PROXIES=127.0.0.1")
	ca, err := os.ReadFile(filepath.Join(secrets, "ca.crt"))
	require.NoError(t, err)

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	https := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	server.AdminCall(http.MethodPost, "/v2/CreateBucket", anyJSON{"globalAlias": "keyless"}, nil)
	for _, step := range []struct {
		name string
		run  func(consoleFiles)
	}{
		{"unusual keys", consoleFiles.unusualKeys}, {"scope", consoleFiles.scope}, {"audit", consoleFiles.audit}, {"revocation", consoleFiles.revocation},
		{"URL token", consoleFiles.urlToken}, {"client address", consoleFiles.clientAddress}, {"truncated upload", consoleFiles.truncatedUpload},
	} {
		t.Run(step.name, func(t *testing.T) {
			s := minioServer{server, t, harness.Context(t)}
			step.run(consoleFiles{s, s.consoleSession(anyJSON{"token": harness.AdminToken}), https})
		})
	}
}

// direct sends a request to the S3 port, and returns its status.
func (f consoleFiles) direct(link string, header ...string) int {
	f.t.Helper()
	resp, err := f.https.Do(f.request(http.MethodGet, link, "", header...))
	require.NoError(f.t, err)
	require.NoError(f.t, resp.Body.Close())
	return resp.StatusCode
}

func (f consoleFiles) unusualKeys() {
	keys := []string{"a/../b", "b", "..", "//x/", "50% +ü?#&=;.txt", "@example.org/x"}
	for _, key := range keys {
		f.must(f.admin.object(http.MethodPut, "keyless", key, key))
	}
	for _, key := range keys {
		if _, body := f.must(f.admin.object(http.MethodGet, "keyless", key, "")); body != key {
			f.t.Errorf("%q has the content of %q", key, body)
		}
	}
	if status, _, body := f.do(f.admin.object(http.MethodGet, "keyless/a", "b", "")); status != http.StatusBadRequest {
		f.t.Errorf("a bucket name with a slash: %d %s", status, body)
	}
}

// scope checks each token scope on two buckets: a bucket that an access key may use, and a bucket
// without any key.
func (f consoleFiles) scope() {
	buckets := []string{harness.Bucket, "keyless"}
	for _, bucket := range buckets {
		f.must(f.admin.object(http.MethodPut, bucket, "scope", "text"))
	}

	large := string(content(1, 4<<20)) // the refusal of a large upload must reach the client too
	for scope, want := range map[string][]bool{
		"ListBuckets":  {false, false, false, false},
		"ReadObjects":  {true, false, true, false},
		"WriteObjects": {false, true, false, true},
		"GetKeyInfo":   {true, true, false, false},
		"*":            {true, true, true, true},
	} {
		session, _ := f.tokenSession("scope "+scope, scope)
		var got []bool
		for _, bucket := range buckets {
			got = append(got, f.succeeds(session.object(http.MethodGet, bucket, "scope", "")), f.succeeds(session.object(http.MethodPut, bucket, "large", large)))
		}
		if !slices.Equal(got, want) {
			f.t.Errorf("%s reads and writes %v, want %v", scope, got, want)
		}
		if f.succeeds(session.object(http.MethodDelete, "keyless", "", "")) || f.succeeds(session.object(http.MethodPut, "another", "", "")) {
			f.t.Errorf("%s deletes or creates buckets through S3", scope)
		}
	}

	key := f.consoleSession(anyJSON{"accessKeyId": harness.AccessKey, "secretAccessKey": harness.SecretKey})
	if !f.succeeds(key.object(http.MethodGet, harness.Bucket, "scope", "")) || f.succeeds(key.object(http.MethodGet, "keyless", "scope", "")) {
		f.t.Error("an access key does not have its own permissions")
	}
}

func (f consoleFiles) audit() {
	ada, id := f.tokenSession("ada", "*")
	r := ada.object(http.MethodPut, harness.Bucket, "audited", "text")
	r.Header.Set("X-Forwarded-For", "192.0.2.7")
	f.must(r)
	var entries struct{ Entries []audit.Entry }
	require.Until(f.t, "the audit entry of the upload", func() bool {
		require.NoError(f.t, harness.AdminCall(f.Admin, http.MethodGet, "/v2/ListAuditEntries?log=requests&who="+id, nil, &entries))
		return len(entries.Entries) > 0
	}, require.During(f.ctx))
	if e := entries.Entries[0]; e.Operation != "PutObject" || e.Name != "ada" || e.Key != "" || e.Via != audit.ViaConsole || e.Address != "192.0.2.7" {
		f.t.Errorf("the upload is audited as %+v", e)
	}

	if link := ada.share(harness.Bucket, "audited"); !strings.Contains(link, "Credential=token-"+id) {
		f.t.Errorf("the link is not signed with the token's key: %s", link)
	}
	require.Until(f.t, "the audit entry of the link", func() bool {
		require.NoError(f.t, harness.AdminCall(f.Admin, http.MethodGet, "/v2/ListAuditEntries?operation=PresignURL&who="+id, nil, &entries))
		return len(entries.Entries) > 0
	}, require.During(f.ctx))
}

func (f consoleFiles) revocation() {
	f.must(f.admin.object(http.MethodPut, "keyless", "film", string(content(2, 48<<20)))) // larger than the socket buffers
	f.must(f.admin.object(http.MethodPut, "keyless", "shared", "text"))
	for name, change := range map[string]anyJSON{"deleted": nil, "expired": {"expiration": time.Now().Add(-time.Hour)}, "narrowed": {"scope": []string{"WriteObjects"}}} {
		session, id := f.tokenSession(name, "ReadObjects")
		link := session.share("keyless", "shared")
		download, err := http.DefaultClient.Do(session.object(http.MethodGet, "keyless", "film", ""))
		require.NoError(f.t, err)
		if status := f.direct(link); status != http.StatusOK || download.StatusCode != http.StatusOK {
			f.t.Fatalf("before the token is %s: link %d, download %d", name, status, download.StatusCode)
		}
		if change == nil {
			f.adminAPI("DeleteAdminToken?id="+id, nil, nil)
		} else {
			f.adminAPI("UpdateAdminToken?id="+id, change, nil)
		}

		if n, err := io.Copy(io.Discard, download.Body); err == nil {
			f.t.Errorf("a running download of a token that is %s got all %d bytes", name, n)
		}
		require.NoError(f.t, download.Body.Close())
		if f.direct(link) != http.StatusForbidden || f.succeeds(session.object(http.MethodGet, "keyless", "shared", "")) {
			f.t.Errorf("a token that is %s still has access", name)
		}
	}

	// Deleting the stored token behind HANGAR_ADMIN_TOKEN revokes the token's presigned URLs. The
	// next use of HANGAR_ADMIN_TOKEN creates a new stored token.
	old := f.admin.share("keyless", "shared")
	var stored struct{ ID string }
	require.NoError(f.t, harness.AdminCall(f.Admin, http.MethodGet, "/v2/GetAdminTokenInfo?search="+url.QueryEscape("file access of HANGAR_ADMIN_TOKEN"), nil, &stored))
	f.adminAPI("DeleteAdminToken?id="+stored.ID, nil, nil)
	if renewed, revoked := f.direct(f.admin.share("keyless", "shared")), f.direct(old); renewed != http.StatusOK || revoked != http.StatusForbidden {
		f.t.Errorf("a new link: %d, a revoked link: %d", renewed, revoked)
	}
}

// urlToken sends requests as images and links do: with the cookie, but without the console's header.
func (f consoleFiles) urlToken() {
	upload := f.admin.object(http.MethodPut, "keyless", "page.html", "<script></script>")
	upload.Header.Set("Content-Type", "text/html")
	f.must(upload)
	var me struct{ URLToken string }
	_, body := f.must(f.inConsole(f.admin.signIn, http.MethodGet, "/console/me", ""))
	require.NoError(f.t, json.Unmarshal([]byte(body), &me))

	open := func(method, token string) *http.Request {
		r := f.admin.object(method, "keyless", "page.html", "")
		r.Header.Del("X-Hangar-Console")
		r.URL.RawQuery += "&preview=text/html&query=response-content-type%3Dtext/html&token=" + token
		return r
	}

	h, _ := f.must(open(http.MethodGet, me.URLToken))
	if h.Get("Content-Type") != "application/octet-stream" || h.Get("Content-Disposition") != "attachment; filename=page.html" ||
		!strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox;") || h.Get("Access-Control-Allow-Origin") != "" {
		f.t.Errorf("HTML is served with %v", h)
	}

	cookieless := open(http.MethodGet, me.URLToken)
	cookieless.Header.Del("Cookie")
	for name, r := range map[string]*http.Request{"no token": open(http.MethodGet, ""), "no cookie": cookieless, "a deletion": open(http.MethodDelete, me.URLToken)} {
		if f.succeeds(r) {
			f.t.Errorf("%s is accepted", name)
		}
	}
}

// clientAddress checks that policies see the browser's connection, and not the admin service's TLS
// connection from loopback.
func (f consoleFiles) clientAddress() {
	var bucket struct{ ID string }
	f.adminAPI("CreateBucket", anyJSON{"globalAlias": "office"}, &bucket)
	f.must(f.admin.object(http.MethodPut, "office", "a", "text"))
	deny := func(condition anyJSON) anyJSON {
		return anyJSON{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::office/*", "Condition": condition}
	}
	f.adminAPI("UpdateBucket?id="+bucket.ID, anyJSON{"settings": anyJSON{"policy": anyJSON{"bucket": "office", "document": anyJSON{"Version": "2012-10-17", "Statement": []anyJSON{
		deny(anyJSON{"NotIpAddress": anyJSON{"aws:SourceIp": "127.0.0.0/8"}}), deny(anyJSON{"Bool": anyJSON{"aws:SecureTransport": "false"}}),
	}}}}}, nil)

	for _, c := range []struct {
		address, proto string
		allowed        bool
	}{{"127.0.0.2", "https", true}, {"192.0.2.7", "https", false}, {"127.0.0.2", "http", false}} {
		r := f.admin.object(http.MethodGet, "office", "a", "")
		r.Header.Set("X-Forwarded-For", c.address)
		r.Header.Set("X-Forwarded-Proto", c.proto)
		if got := f.succeeds(r); got != c.allowed {
			f.t.Errorf("%+v: allowed is %t", c, got)
		}
	}

	link := f.admin.share("office", "a")
	if plain, unsigned := f.direct(link), f.direct(link, "X-Hangar-Forwarded", "127.0.0.2,true,,00"); plain != http.StatusOK || unsigned != http.StatusForbidden {
		f.t.Errorf("the link gives %d, and %d with an unsigned client address", plain, unsigned)
	}
}

func (f consoleFiles) truncatedUpload() {
	for _, framing := range []string{"Content-Length: 200000\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n186a0\r\n"} {
		r := f.admin.object(http.MethodPut, "keyless", "truncated", "")
		conn, err := new(net.Dialer).DialContext(f.ctx, "tcp", r.URL.Host)
		require.NoError(f.t, err)
		_, err = fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: %s\r\nX-Hangar-Console: 1\r\nCookie: %s\r\nConnection: close\r\n%s%s",
			r.URL.RequestURI(), r.URL.Host, r.Header.Get("Cookie"), framing, content(3, 50000))
		require.NoError(f.t, err)
		require.NoError(f.t, conn.(*net.TCPConn).CloseWrite())
		response, _ := io.ReadAll(conn) // a connection reset also counts as a refusal
		require.NoError(f.t, conn.Close())
		if status, _, _ := f.do(f.admin.object(http.MethodHead, "keyless", "truncated", "")); status != http.StatusNotFound {
			f.t.Errorf("%q: the object has status %d after %s", framing, status, response)
		}
	}
}
