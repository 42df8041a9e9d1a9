package e2e

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/acmecert/acmetest"
	"hangar.example/hangar.git/tests/harness"
)

// httpsServer is a hangar server that has HTTPS on all ports.
type httpsServer struct {
	*harness.Server
	t   *testing.T
	ctx context.Context
}

func newHTTPSServer(t *testing.T) *httpsServer {
	return &httpsServer{harness.NewServer(t, t.TempDir(), harness.DefaultKeyEnv()...), t, harness.Context(t)}
}

func (s *httpsServer) start(env ...string) {
	s.t.Helper()
	s.Launch(env, "server").AwaitReady()
	s.t.Cleanup(s.Process.Stop)
}

func containsText(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("no %q in:\n%s", want, text)
	}
	return nil
}

// clientOf returns an HTTP client that sends requests for all hosts to addr, with a new connection
// for each request.
func clientOf(addr string, conf *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: harness.DialTo(addr), TLSClientConfig: conf, DisableKeepAlives: true}}
}

func sdkOf(c *http.Client, endpoint string) *s3.Client {
	return harness.SDK(endpoint, func(o *s3.Options) { o.HTTPClient = c })
}

// fetchPage returns the status and body of a page, and the server's certificate if TLS is used.
func fetchPage(ctx context.Context, c *http.Client, url string) (page string, leaf *x509.Certificate, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", nil, err
	}

	resp, err := c.Do(req)
	if err != nil {
		return "", nil, err
	}
	defer resp.Body.Close()
	if resp.TLS != nil {
		leaf = resp.TLS.PeerCertificates[0]
	}
	body, err := io.ReadAll(resp.Body)
	return resp.Status + "\n" + string(body), leaf, err
}

func pebbleEnv(pebble *acmetest.Server, domains, httpAddr string) []string {
	return []string{"HANGAR_TLS_DOMAIN=" + domains, "HANGAR_ACME_DIRECTORY=" + pebble.Directory, "HANGAR_ACME_CA=" + pebble.CAFile, "HANGAR_ACME_HTTP_ADDR=" + httpAddr}
}

func TestHTTPSWithALocalCA(t *testing.T) {
	t.Parallel()
	s := newHTTPSServer(t)
	s.start("HANGAR_TLS_LOCAL=true")
	caFile := filepath.Join(s.Dir, "tls", "ca.crt")
	ca, err := os.ReadFile(caFile)
	require.NoError(t, err)
	conf := &tls.Config{RootCAs: x509.NewCertPool()}
	conf.RootCAs.AppendCertsFromPEM(ca)
	require.NoError(t, put(s.ctx, sdkOf(clientOf(harness.Addr(s.S3), conf), "https://localhost"), "a", []byte("over HTTPS")))
	page, leaf, err := fetchPage(s.ctx, clientOf(harness.Addr(s.Admin), conf), "https://127.0.0.1/console/")
	require.NoError(t, errors.Join(err, containsText(page, "200 OK")))
	block, _ := pem.Decode(ca)
	for _, der := range [][]byte{block.Bytes, leaf.Raw} {
		require.NoError(t, containsText(strings.ReplaceAll(s.Output(), ":", ""), fmt.Sprintf("%X", sha256.Sum256(der))))
	}
	require.NoError(t, containsText(s.Output(), "export AWS_CA_BUNDLE="+shell.Path(caFile)))
	require.NoError(t, containsText(s.Hangar("key", "env", harness.AccessKey), "export AWS_CA_BUNDLE='"+caFile))

	require.NoError(t, containsText(s.Hangar("bucket", "list"), harness.Bucket))
	s.Hangar("k2v", "insert", harness.Bucket, "partition", "sort", "value")
	s.Hangar("health", s.Admin+"/health") // the health check of the image

	for _, addr := range []string{harness.Addr(s.S3), harness.Addr(s.K2V), harness.Addr(s.Web), harness.Addr(s.Admin)} {
		page, _, err := fetchPage(s.ctx, http.DefaultClient, "http://"+addr)
		require.NoError(t, errors.Join(err, containsText(page, "400 Bad Request\nThis port serves HTTPS, but the request was plain HTTP. Use https://"+addr)))
	}
	_, err = get(s.ctx, harness.SDK(s.S3), "a")
	require.NoError(t, containsText(fmt.Sprint(err), "InvalidRequest: This port serves HTTPS"))

	s.Kill()
	s.start("HANGAR_TLS_LOCAL=true")
	if _, again, err := fetchPage(s.ctx, clientOf(harness.Addr(s.S3), conf), "https://localhost/"); err != nil || !again.Equal(leaf) {
		t.Errorf("the certificate did not survive a restart: %v", err)
	}
}

// TestHTTPSWithADomain obtains ACME certificates through the HTTPS port alone, on a server with a
// hex root key.
func TestHTTPSWithADomain(t *testing.T) {
	t.Parallel()
	const domain, site = "s3.hangar.test", "blog.hangar.test"
	s, online := newHTTPSServer(t), make(chan struct{})
	pebble := acmetest.Start(t, acmetest.Options{HTTPAddr: harness.FreeAddr(t), TLSAddr: harness.Addr(s.S3), Lifetime: 90 * 24 * time.Hour, Online: online})
	env := append(pebbleEnv(pebble, domain+","+site, ""), "HANGAR_SEAL_KEY="+strings.Repeat("5a", 32))
	s.start(env...)
	// The command line works while there is no certificate.
	require.Eventually(t, "warning", func() error { return containsText(s.Hangar("status"), "no certificate for "+domain) })
	s.Hangar("bucket", "alias", harness.Bucket, site)
	s.Hangar("bucket", "website", harness.Bucket, "--allow")
	close(online)

	conf := &tls.Config{RootCAs: pebble.Roots}
	require.Eventually(t, "upload", func() error {
		return put(s.ctx, sdkOf(clientOf(harness.Addr(s.S3), conf), "https://"+domain), "index.html", []byte("my blog"))
	})
	pages := func() error {
		blog, _, blogErr := fetchPage(s.ctx, clientOf(harness.Addr(s.Web), conf), "https://"+site+"/")
		console, _, consoleErr := fetchPage(s.ctx, clientOf(harness.Addr(s.Admin), conf), "https://"+domain+"/console/")
		return errors.Join(blogErr, consoleErr, containsText(blog, "200 OK\nmy blog"), containsText(console, "200 OK"))
	}
	require.Eventually(t, "website and console", pages)

	s.Kill()
	s.start(env...)
	require.Eventually(t, "after a restart", pages)
	if n := len(pebble.Orders()); n != 2 {
		t.Errorf("%d orders for two domains", n)
	}
}

// TestTwoGatewaysShareAndRenewACertificate routes all ACME challenges to one gateway, regardless of
// which gateway orders the certificate.
func TestTwoGatewaysShareAndRenewACertificate(t *testing.T) {
	t.Parallel()
	const domain, lifetime = "s3.hangar.test", 12 * time.Second
	ctx := harness.Context(t)
	nats := harness.FreeAddr(t)
	online := make(chan struct{})
	harness.Start(t, "HANGAR_NATS_LISTEN="+nats, "HANGAR_NATS_TOKEN=token")
	s3Addrs, httpAddrs := []string{harness.FreeAddr(t), harness.FreeAddr(t)}, []string{harness.FreeAddr(t), harness.FreeAddr(t)}
	pebble := acmetest.Start(t, acmetest.Options{HTTPAddr: httpAddrs[1], TLSAddr: s3Addrs[1], Lifetime: lifetime, Online: online})
	for i := range s3Addrs {
		ops := harness.FreeAddr(t)
		gateway := harness.Run(t, append(pebbleEnv(pebble, domain, httpAddrs[i]), "HANGAR_NATS_URL=nats://"+nats, "HANGAR_NATS_TOKEN=token",
			"HANGAR_S3_ADDR="+s3Addrs[i], "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_OPS_ADDR="+ops), harness.Bin(t, "gateway"))
		t.Cleanup(gateway.Stop)
		gateway.AwaitHealthy("http://" + ops + "/health")
	}
	close(online)

	// On a slow machine a certificate may expire before the test sees it, so verify the certificate
	// as of its NotBefore time.
	conf := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(c tls.ConnectionState) error {
		leaf, chain := c.PeerCertificates[0], x509.NewCertPool()
		for _, cert := range c.PeerCertificates[1:] {
			chain.AddCert(cert)
		}
		_, err := leaf.Verify(x509.VerifyOptions{DNSName: domain, Roots: pebble.Roots, Intermediates: chain, CurrentTime: leaf.NotBefore})
		return err
	}}
	var last *x509.Certificate
	for _, step := range []string{"the first certificate", "the renewed certificate"} {
		require.Eventually(t, step, func() error {
			_, a, errA := fetchPage(ctx, clientOf(s3Addrs[0], conf), "https://"+domain)
			_, b, errB := fetchPage(ctx, clientOf(s3Addrs[1], conf), "https://"+domain)
			if err := errors.Join(errA, errB); err != nil {
				return err
			}
			if !a.Equal(b) || a.Equal(last) {
				return fmt.Errorf("the gateways serve %x and %x", a.SerialNumber, b.SerialNumber)
			}
			last = a
			return nil
		})
	}
	require.NoError(t, put(ctx, sdkOf(clientOf(s3Addrs[0], conf), "https://"+domain), "a", []byte("over HTTPS")))
	orders := pebble.Orders()
	for i := 1; i < len(orders); i++ {
		if gap := orders[i].Sub(orders[i-1]); gap < lifetime/3 {
			t.Errorf("order %d follows the one before after %s", i+1, gap)
		}
	}
}
