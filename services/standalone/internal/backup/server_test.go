package backup_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/wire/remote"
)

const keyID, secret = "GK0123456789abcdef01234567", "a-secret-of-the-backup-tests"

// server is a complete Hangar that runs in the test's process.
type server struct {
	backup.Store
	s3URL, region, dir string
}

// startupWriter closes its channel when the server prints its startup message.
type startupWriter chan struct{}

func (w startupWriter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("S3 endpoint")) {
		close(w)
	}
	return len(p), nil
}

func start(t testing.TB, env ...string) *server {
	t.Helper()
	var cfg standalone.Config
	require.NoError(t, config.Parse(&cfg, append([]string{
		"HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_LOG_LEVEL=ERROR",
		"HANGAR_DEFAULT_ACCESS_KEY=" + keyID, "HANGAR_DEFAULT_SECRET_KEY=" + secret,
	}, env...)))
	ready, ended := make(startupWriter), make(chan error, 1)
	cfg.Dir, cfg.Version, cfg.Out = t.TempDir(), "test", ready
	ctx, cancel := context.WithCancel(context.Background())
	go func() { ended <- standalone.Run(ctx, cfg) }()

	select {
	case <-ready:
	case err := <-ended:
		t.Errorf("the server ended: %v", err)
		ended <- nil
	}

	transport := &http.Transport{MaxIdleConnsPerHost: 16}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		cancel()
		require.NoError(t, <-ended)
	})

	access, err := datadir.ReadAccess(cfg.Dir)
	require.NoError(t, err)
	api := &adminclient.Client{Access: adminclient.Access{Endpoint: access.AdminEndpoint, Token: access.AdminToken}, HTTP: &http.Client{Transport: transport}}
	return &server{backup.Store{API: api}, access.S3Endpoint, access.Region, cfg.Dir}
}

// request sends an S3 request for "bucket/key?query", and returns the body if it has succeeded.
func (s *server) request(t testing.TB, id, method, target, body string) (string, bool) {
	t.Helper()
	u, err := url.Parse(target)
	require.NoError(t, err)
	bucket, key, _ := strings.Cut(u.Path, "/")
	b, err := remote.Open(remote.Address{Endpoint: s.s3URL, Name: bucket, Region: s.region, KeyID: id, Secret: secret})
	require.NoError(t, err)
	defer b.Close()
	resp, err := b.Raw(t.Context(), method, key, u.Query(), []byte(body))
	require.NoError(t, err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	return string(answer), err == nil && resp.StatusCode/100 == 2
}

func (s *server) s3(t testing.TB, method, target, body string) string {
	t.Helper()
	answer, ok := s.request(t, keyID, method, target, body)
	if !ok {
		t.Fatalf("%s %s: %s", method, target, answer)
	}
	return answer
}

func (s *server) admin(t testing.TB, method, operation string, body, result any) {
	t.Helper()
	a, err := s.API.Call(t.Context(), adminclient.Request{Method: method, Operation: operation, Body: body})
	require.NoError(t, cmp.Or(err, a.Decode(&result)))
}

// model holds the content of objects by "bucket/key".
type model map[string]string

// large returns distinct content that is stored in one block.
func large(seed string) string { return seed + strings.Repeat(".", 40_000) }

// startWith starts a server that has the objects of a model.
func startWith(t testing.TB, m model) *server {
	t.Helper()
	s, created := start(t), map[string]bool{}
	for name, content := range m {
		if bucket, _, _ := strings.Cut(name, "/"); !created[bucket] {
			s.s3(t, "PUT", bucket, "")
			created[bucket] = true
		}
		s.s3(t, "PUT", name, content)
	}
	return s
}

// lacks returns the objects of a model that the server cannot read. Wrong content fails the test.
func (s *server) lacks(t testing.TB, m model) (missing []string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if got, ok := s.request(t, keyID, "GET", name, ""); !ok {
			missing = append(missing, name)
		} else if got != m[name] {
			t.Errorf("%s has the content %.20q, want %.20q", name, got, m[name])
		}
	}
	return missing
}

func (s *server) expect(t testing.TB, m model) {
	t.Helper()
	if missing := s.lacks(t, m); len(missing) > 0 {
		t.Fatalf("the store lacks %q", missing)
	}
}

// take returns nil where the command would exit with 0, as does restore.
func take(ctx context.Context, s backup.Store, p backup.Repository, o backup.Options) error {
	taken, err := backup.Take(ctx, s, p, o)
	return cmp.Or(err, taken.Ledger.Err())
}

func restore(ctx context.Context, s backup.Store, p backup.Repository, o backup.RestoreOptions) error {
	restored, err := backup.Restore(ctx, p, s, o)
	return cmp.Or(err, restored.Ledger.Err())
}

func verify(ctx context.Context, p backup.Repository) error {
	r, err := backup.Verify(ctx, p, backup.Everything, nil)
	return cmp.Or(err, r.Err())
}

// nightly stands for a scheduled backup, long after the previous one.
var nightly = backup.Options{Keep: time.Nanosecond}

func directory(t testing.TB) backup.Repository {
	p, err := backup.OpenRepository(t.TempDir(), nil)
	require.NoError(t, err)
	return p
}

// firstBackup backs a server up into a new directory.
func (s *server) firstBackup(t testing.TB) backup.Repository {
	t.Helper()
	p := directory(t)
	require.NoError(t, take(t.Context(), s.Store, p, backup.Options{New: true}))
	return p
}

// provider is a TLS proxy with a private CA in front of a server's bucket "offsite".
type provider struct {
	env      map[string]string
	requests atomic.Int64
	// busy makes the next request fail with 503.
	busy atomic.Bool
	// deny returns the message of a 403 AccessDenied for a request, or "".
	deny atomic.Pointer[func(*http.Request) string]
}

func newProvider(t *testing.T, s *server) *provider {
	s.s3(t, "PUT", "offsite", "")
	target, err := url.Parse(s.s3URL)
	require.NoError(t, err)
	p, proxy := &provider{}, httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}

	front := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.requests.Add(1)
		var denial string
		if deny := p.deny.Load(); deny != nil {
			denial = (*deny)(r)
		}

		if denial != "" {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>"+denial+"</Message></Error>", http.StatusForbidden)
		} else if p.busy.Swap(false) {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(front.Close)

	bundle := filepath.Join(t.TempDir(), "ca.crt")
	require.NoError(t, os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw}), 0o600))
	p.env = map[string]string{"AWS_ENDPOINT_URL": front.URL, "AWS_REGION": s.region, "AWS_ACCESS_KEY_ID": keyID, "AWS_SECRET_ACCESS_KEY": secret, "AWS_CA_BUNDLE": bundle}
	return p
}

// location returns an empty location at the provider.
func (p *provider) location(t testing.TB) backup.Repository {
	r, err := backup.OpenRepository("s3://offsite/"+rand.Text(), func(name string) string { return p.env[name] })
	require.NoError(t, err)
	return r
}

func files(t testing.TB, p backup.Repository, folder string) (names []string) {
	require.NoError(t, p.List(t.Context(), folder, func(f backup.File) { names = append(names, f.Name) }))
	return names
}

// flip inverts a byte of a file, if the file has any.
func flip(ctx context.Context, p backup.Repository, name string) error {
	data, err := p.Read(ctx, name)
	if err == nil && len(data) > 0 {
		data[len(data)/2] ^= 0xff
		return p.Write(ctx, name, data)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func wantFailure(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want a failure with %q", err, text)
	}
}
