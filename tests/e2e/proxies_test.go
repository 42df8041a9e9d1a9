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
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// proxyNames are the host names used in docs/reference/proxies.md.
var proxyNames = []string{"s3.example.org", "k2v.example.org", "admin.example.org"}

// nextFile separates the files of a multi-file configuration.
const nextFile = "\n---\n"

// TestProxies runs the configurations in docs/reference/proxies.md, changing only addresses and
// certificates.
func TestProxies(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_TRUSTED_PROXIES=127.0.0.1")
	page, err := os.ReadFile("../../docs/reference/proxies.md")
	require.NoError(t, err)
	secrets := t.TempDir()
	args := []string{"init", "secrets", "--data", secrets}
	for _, name := range proxyNames {
		args = append(args, "--host", name)
	}

	if out, err := exec.Command(harness.Bin(t, "hangar"), args...).CombinedOutput(); err != nil {
		t.Fatalf("expected the command to succeed, got %v:\n%s", err, out)
	}
	certificate := filepath.Join(secrets, "balancer", "tls.pem")
	for name, start := range map[string]func(*testing.T, string, string){"nginx": startNginx, "Caddy": startCaddy, "HAProxy": startHAProxy, "Traefik": startTraefik} {
		t.Run(name, func(t *testing.T) {
			addr := harness.FreeAddr(t)
			_, section, _ := strings.Cut(string(page), "\n## "+name+"\n")
			section, _, _ = strings.Cut(section, "\n## ")
			var files []string
			for _, file := range regexp.MustCompile("(?s)```[a-z]+\n(.*?)```").FindAllStringSubmatch(section, -1) {
				files = append(files, file[1])
			}

			if len(files) == 0 {
				t.Fatal("the page has no such configuration")
			}
			config := strings.Join(files, nextFile)
			config = strings.NewReplacer(
				"127.0.0.1:3900", strings.TrimPrefix(s.S3, "http://"), "127.0.0.1:3904", strings.TrimPrefix(s.K2V, "http://"), "127.0.0.1:3903", strings.TrimPrefix(s.Admin, "http://"),
				"listen 443", "listen "+addr, "bind :443", "bind "+addr, `":443"`, `"`+addr+`"`, "/etc/ssl/private/hangar.pem", certificate,
				".example.org {", ".example.org {\n\ttls "+certificate+" "+certificate,
			).Replace(config)
			start(t, config, addr)
			useProxy(t, s, name, addr, filepath.Join(secrets, "ca.crt"))
		})
	}
}

// startProxy starts a proxy and waits until addr accepts connections.
func startProxy(t *testing.T, addr string, env []string, name string, args ...string) {
	t.Helper()
	p := harness.Run(t, env, name, args...)
	t.Cleanup(p.Stop)
	p.Await(name+" listens", func() error {
		c, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", addr)
		if err == nil {
			c.Close()
		}
		return err
	})
}

func installedProxy(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		path, err = filepath.Abs(filepath.Join(tools, "bin", name))
		require.NoError(t, err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Skipf("%s is not installed: run `make clients`", name)
	}
	return path
}

func startNginx(t *testing.T, config, addr string) {
	dir := t.TempDir()
	own := "error_log stderr; pid nginx.pid; daemon off; master_process off; events {}\nhttp {\naccess_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		own += kind + "_temp_path " + kind + ";\n"
	}
	writeFile(t, filepath.Join(dir, "nginx.conf"), []byte(own+config+"}\n"))
	startProxy(t, addr, nil, installedProxy(t, "nginx"), "-e", "stderr", "-p", dir, "-c", "nginx.conf")
}

func startCaddy(t *testing.T, config, addr string) {
	dir := t.TempDir()
	_, port, err := net.SplitHostPort(addr)
	require.NoError(t, err)
	own := "{\n\tadmin off\n\tauto_https disable_redirects\n\tdefault_bind 127.0.0.1\n\thttps_port " + port + "\n}\n"
	writeFile(t, filepath.Join(dir, "Caddyfile"), []byte(own+config))
	startProxy(t, addr, []string{"HOME=" + dir, "XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir},
		installedProxy(t, "caddy"), "run", "--config", filepath.Join(dir, "Caddyfile"))
}

// startHAProxy runs the HAProxy build that the load balancer container uses.
func startHAProxy(t *testing.T, config, addr string) {
	folder, err := filepath.Abs(filepath.Join(tools, "haproxy", "usr"))
	require.NoError(t, err)
	program := filepath.Join(folder, "sbin", "haproxy")
	if _, err := os.Stat(program); err != nil {
		t.Skip("HAProxy is not installed: run `make clients`")
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	writeFile(t, file, []byte(config))
	startProxy(t, addr, []string{"LD_LIBRARY_PATH=" + filepath.Join(folder, "lib")}, program, "-db", "-f", file)
}

func startTraefik(t *testing.T, config, addr string) {
	onlyWithAllClients(t)
	dir := t.TempDir()
	program := installedProxy(t, "traefik")
	own, hangar, found := strings.Cut(config, nextFile)
	if !found {
		t.Fatal("Traefik needs two files")
	}

	own = strings.ReplaceAll(own, "/etc/traefik/", dir+"/") + "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
	writeFile(t, filepath.Join(dir, "hangar.yaml"), []byte(hangar))
	writeFile(t, filepath.Join(dir, "traefik.yaml"), []byte(own))
	startProxy(t, addr, nil, program, "--configFile="+filepath.Join(dir, "traefik.yaml"))

	// Traefik listens before it has read the second configuration file, and closes connections until
	// that file is loaded.
	early := &http.Client{Transport: &http.Transport{DialContext: harness.DialTo(addr), TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	require.Eventually(t, "Traefik has loaded its sites", func() error {
		answer, err := early.Get("https://" + proxyNames[0])
		if err != nil {
			return err
		}
		answer.Body.Close()
		return require.That(answer.StatusCode != http.StatusNotFound, "got %s", answer.Status)
	})
}

// useProxy sends the kinds of request that reverse proxies commonly break.
func useProxy(t *testing.T, s *harness.Server, proxy, addr, authority string) {
	t.Helper()
	pem, err := os.ReadFile(authority)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	web := &http.Client{Transport: &http.Transport{DialContext: harness.DialTo(addr), TLSClientConfig: &tls.Config{RootCAs: pool}}}
	t.Cleanup(web.CloseIdleConnections)
	ctx := harness.Context(t)

	c := harness.SDK("https://"+proxyNames[0], func(o *s3.Options) { o.HTTPClient = web })
	object := &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("proxy//ü +%20'(.txt")}
	body := content(7, 3<<20)
	field := "with_and.in"
	upload := func() error {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: object.Bucket, Key: object.Key, Body: bytes.NewReader(body), Metadata: map[string]string{field: "kept"}})
		return err
	}
	// Newer builds of Caddy drop headers with an underscore. Hangar's refusal must name the header.
	if err = upload(); proxy == "Caddy" && err != nil && strings.Contains(err.Error(), "a proxy may have changed them: x-amz-meta-"+field) {
		field = "with.in"
		err = upload()
	}
	require.NoError(t, err)
	got, err := c.GetObject(ctx, object)
	require.NoError(t, err)
	back, err := io.ReadAll(got.Body)
	require.NoError(t, err)
	if !bytes.Equal(back, body) || got.Metadata[field] != "kept" {
		t.Errorf("read %d bytes and %v", len(back), got.Metadata)
	}
	refusedEarly(ctx, t, web)
	checkForwarding(minioServer{s, t, ctx}, addr, pool)

	items, err := k2v.New(k2v.Options{
		Endpoint: "https://" + proxyNames[1], Region: harness.Region, Bucket: newBucket(t, s),
		AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey, HTTP: web,
	})
	require.NoError(t, err)
	require.NoError(t, items.InsertItem(ctx, "a", "b", "", []byte("old")))
	item, err := items.ReadItem(ctx, "a", "b")
	require.NoError(t, err)
	polled := make(chan string, 1)
	go func() {
		item, changed, err := items.PollItem(ctx, "a", "b", item.Token, time.Minute)
		polled <- fmt.Sprintf("%q %t %v", item.Values, changed, err)
	}()
	require.NoError(t, items.InsertItem(ctx, "a", "b", item.Token, []byte("new")))
	if got := <-polled; got != `["new"] true <nil>` {
		t.Errorf("a poll got %s", got)
	}

	require.NoError(t, harness.AdminCallWith(ctx, web, "https://"+proxyNames[2], "GET", "/v2/GetClusterStatus", nil, nil))
}

// refusedEarly slowly uploads a request that Hangar refuses from its headers alone. The response
// arrives before the upload ends only if the proxy does not buffer. Caddy forwards the response
// when more of the body arrives, so the upload keeps sending.
func refusedEarly(ctx context.Context, t *testing.T, web *http.Client) {
	t.Helper()
	rest, body := io.Pipe()
	// The HTTP client waits for its body reader even after a failure, so close the pipe when ctx
	// ends.
	stop := context.AfterFunc(ctx, func() { body.CloseWithError(ctx.Err()) })
	defer stop()

	go func() {
		piece := make([]byte, 1<<10)
		for {
			if _, err := body.Write(piece); err != nil {
				return // the client has its answer
			}
			time.Sleep(10 * time.Millisecond) // simulates a slow link
		}
	}()

	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "https://"+proxyNames[0]+"/"+harness.Bucket+"/refused", io.MultiReader(bytes.NewReader(content(8, 1<<20)), rest))
	require.NoError(t, err)
	req.ContentLength = 1 << 30
	answer, err := web.Do(req)
	rest.Close()
	require.NoError(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusForbidden {
		t.Errorf("an upload that nobody signed: %s", answer.Status)
	}
}

// TestProxyWithDefaults checks that the error explains the most common proxy mistake, a rewritten
// Host header.
func TestProxyWithDefaults(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	addr := harness.FreeAddr(t)
	startNginx(t, "server { listen "+addr+"; location / { proxy_pass "+s.S3+"; } }", addr)
	_, err := harness.SDK("http://"+addr).ListBuckets(t.Context(), nil)
	if want := "through a proxy with 'Host: " + strings.TrimPrefix(s.S3, "http://"); code(err) != "SignatureDoesNotMatch" || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
