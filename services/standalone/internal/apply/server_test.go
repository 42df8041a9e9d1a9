package apply_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/wire/remote"
)

// server is a complete Hangar that runs in the test's process.
type server struct {
	t      *testing.T
	access datadir.Access
	api    *adminclient.Client
	// env is the environment of the files that are applied.
	env map[string]string
	// path is the path of those files.
	path string
}

// readyWriter closes its channel when the server prints its startup message.
type readyWriter struct{ ready chan struct{} }

func (w readyWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "S3 endpoint") {
		close(w.ready)
	}
	return len(p), nil
}

const firstSecret, secondSecret = "first-secret", "second-secret"

func start(t *testing.T, env ...string) *server {
	t.Helper()
	var cfg standalone.Config
	env = append([]string{"HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_LOG_LEVEL=ERROR"}, env...)
	if err := config.Parse(&cfg, env); err != nil {
		t.Fatal(err)
	}

	out, ended := readyWriter{make(chan struct{})}, make(chan error, 1)
	cfg.Dir, cfg.Version, cfg.Out = t.TempDir(), "test", out
	ctx, cancel := context.WithCancel(context.Background())
	go func() { ended <- standalone.Run(ctx, cfg) }()
	select {
	case <-out.ready:
	case err := <-ended:
		cancel()
		t.Fatalf("the server ended: %v", err)
	}
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})

	access, err := datadir.ReadAccess(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}

	// A shared transport may keep an unused connection, which delays the server's shutdown.
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	api := &adminclient.Client{Access: adminclient.Access{Endpoint: access.AdminEndpoint, Token: access.AdminToken}, HTTP: client}
	return &server{t, access, api, map[string]string{"SECRET_APP": firstSecret}, "f.yaml"}
}

func (s *server) try(text string, o apply.Options) (apply.Result, error) {
	f, err := applyfile.Parse(strings.NewReader(text), s.path, func(name string) string { return s.env[name] })
	if err != nil {
		return apply.Result{}, err
	}
	return apply.Run(s.t.Context(), s.api, f, o)
}

// apply applies a file, and returns the changes and notices, one per line.
func (s *server) apply(text string, o apply.Options) string {
	s.t.Helper()
	result, err := s.try(text, o)
	if err != nil || len(result.Failures) > 0 {
		s.t.Fatalf("got %v, %q; want no failures", err, result.Failures)
	}
	var lines []string
	for _, c := range result.Changes {
		lines = append(lines, c.String())
	}
	return strings.Join(append(lines, result.Notices...), "\n")
}

// expect applies a file and compares the output.
func (s *server) expect(text string, o apply.Options, want ...string) {
	s.t.Helper()
	if got := s.apply(text, o); got != strings.Join(want, "\n") {
		s.t.Fatalf("got:\n%s\nwant:\n%s", got, strings.Join(want, "\n"))
	}
}

func (s *server) export() string {
	s.t.Helper()
	var out strings.Builder
	f, _, err := apply.Export(s.t.Context(), s.api)
	if err == nil {
		err = f.WriteYAML(&out)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return out.String()
}

func (s *server) post(operation string, query url.Values, body any) adminclient.Answer {
	s.t.Helper()
	a, err := s.api.Call(s.t.Context(), adminclient.Request{Method: http.MethodPost, Operation: operation, Query: query, Body: body})
	if err != nil {
		s.t.Fatal(err)
	}
	return a
}

// records returns all stored records of buckets and keys.
func (s *server) records() string { return string(s.post("ExportControlRecords", nil, nil).JSON) }

func (s *server) bucketID(name string) string { return string(s.bucket(name).ID) }

func (s *server) bucket(name string) adminv2.BucketInfo {
	s.t.Helper()
	var info adminv2.BucketInfo
	a, err := s.api.Call(s.t.Context(), adminclient.Request{Method: http.MethodGet, Operation: "GetBucketInfo", Query: url.Values{"globalAlias": {name}}})
	if err := errors.Join(err, a.Decode(&info)); err != nil {
		s.t.Fatal(err)
	}
	return info
}

// s3 sends a request for "bucket/key?query", and returns the status and the body.
func (s *server) s3(id, secret, method, target string) (int, string) {
	s.t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		s.t.Fatal(err)
	}

	bucket, key, _ := strings.Cut(u.Path, "/")
	b, err := remote.Open(remote.Address{Endpoint: s.access.S3Endpoint, Name: bucket, Region: s.access.Region, KeyID: id, Secret: secret})
	if err != nil {
		s.t.Fatal(err)
	}
	defer b.Close()

	resp, err := b.Raw(s.t.Context(), method, key, u.Query(), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func (s *server) expectS3(want int, id, secret, method, target string) {
	s.t.Helper()
	if status, body := s.s3(id, secret, method, target); status != want {
		s.t.Fatalf("%s %s as %s: status %d, want %d: %s", method, target, id, status, want, body)
	}
}
