package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

const chartFile = "hangar-chart.tgz"

// testRegistry is an in-process registry that requires a password.
type testRegistry struct {
	prefix string
	tagged atomic.Int64 // counts the requests that set a tag
	denied atomic.Value // requests that begin with this method and path fail
}

// startRegistry also stores the credentials, as docker login does.
func startRegistry(t *testing.T) *testRegistry {
	t.Helper()
	reg := &testRegistry{}
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "token" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if denied, _ := reg.denied.Load().(string); denied != "" && strings.HasPrefix(r.Method+" "+r.URL.Path, denied) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/manifests/") && !strings.Contains(r.URL.Path, "sha256:") {
			reg.tagged.Add(1)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)

	host := s.Listener.Addr().String()
	reg.prefix = host + "/owner"
	dir := t.TempDir()
	config := fmt.Appendf(nil, `{"auths": {%q: {"username": "owner", "password": "token"}}}`, host)
	must(t, os.WriteFile(filepath.Join(dir, "config.json"), config, 0o600))
	t.Setenv("DOCKER_CONFIG", dir)
	return reg
}

func (r *testRegistry) pull(t *testing.T, tag, processor string) v1.Image {
	t.Helper()
	ref, err := name.NewTag(r.prefix + "/" + tag)
	must(t, err)
	img, err := remote.Image(ref, remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithPlatform(v1.Platform{OS: "linux", Architecture: processor}))
	must(t, err)
	return img
}

func (r *testRegistry) checkLatest(t *testing.T, want string) {
	t.Helper()
	for _, i := range images {
		config, err := r.pull(t, i.name+":latest", "amd64").ConfigFile()
		must(t, err)
		if got := config.Config.Labels["org.opencontainers.image.version"]; got != want {
			t.Errorf("version of %s:latest: got %s, want %s", i.name, got, want)
		}
	}
}

// checkRefused expects publish to fail with the given text, and to set no tag.
func (r *testRegistry) checkRefused(t *testing.T, dir, want string) {
	t.Helper()
	r.tagged.Store(0)
	if err := publish(t.Context(), dir, r.prefix); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("publish: got %v, want an error with %q", err, want)
	}
	if got := r.tagged.Load(); got != 0 {
		t.Errorf("tags set before the error %q: got %d, want 0", want, got)
	}
}

// writeRelease returns a directory with image archives, a chart and SHA256SUMS.
func writeRelease(t *testing.T, prefix, version string, processors ...string) string {
	t.Helper()
	dir := t.TempDir()
	b := programs(t)
	b.version = version
	must(t, run(t.Context(), b, processors, dir, ""))

	archive, err := b.archive(
		file{tar.Header{Name: "hangar/Chart.yaml"}, []byte("name: hangar\nversion: " + version)},
		file{tar.Header{Name: "hangar/values.yaml"}, fmt.Appendf(nil, "image: {registry: %q}", prefix)},
	)
	must(t, err)
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(archive)
	must(t, err)
	must(t, w.Close())
	must(t, os.WriteFile(filepath.Join(dir, chartFile), compressed.Bytes(), 0o644))

	entries, err := os.ReadDir(dir)
	must(t, err)
	var sums []byte
	for _, e := range entries {
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(readFile(t, dir, e.Name())), e.Name())
	}
	must(t, os.WriteFile(filepath.Join(dir, "SHA256SUMS"), sums, 0o644))
	return dir
}

func readFile(t *testing.T, dir, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, file))
	must(t, err)
	return content
}

func TestPublishPushesTheListedFiles(t *testing.T) {
	reg := startRegistry(t)
	dir := writeRelease(t, reg.prefix, "1.2.3", "amd64", "arm64")
	must(t, os.WriteFile(filepath.Join(dir, "unlisted.tar"), []byte("not an archive"), 0o644))
	must(t, publish(t.Context(), dir, ""))

	for _, processor := range []string{"amd64", "arm64"} {
		for image, archive := range archives("1.2.3", processor) {
			img := reg.pull(t, image+":1.2.3", processor)
			must(t, validate.Image(img))
			manifest, err := img.RawManifest()
			must(t, err)
			if !bytes.Contains(readFile(t, dir, archive), manifest) {
				t.Errorf("the published manifest of %s is not in %s", image, archive)
			}
		}
	}

	manifest, err := reg.pull(t, "charts/hangar:1.2.3", "").Manifest()
	must(t, err)
	if got, want := manifest.Layers[0].Digest.Hex, fmt.Sprintf("%x", sha256.Sum256(readFile(t, dir, chartFile))); got != want {
		t.Errorf("checksum of the published chart: got %s, want %s", got, want)
	}
}

func TestLatestIsTheHighestFinalVersion(t *testing.T) {
	reg := startRegistry(t)
	for _, c := range []struct{ version, latest string }{
		{"1.9.0", "1.9.0"},
		{"2.0.0-rc1", "1.9.0"},
		{"1.10.0", "1.10.0"},
		{"1.9.1", "1.10.0"},
		{"1.9.0", "1.10.0"}, // an old run is repeated
	} {
		must(t, publish(t.Context(), writeRelease(t, reg.prefix, c.version, "amd64"), strings.ToUpper(reg.prefix)))
		reg.checkLatest(t, c.latest)
	}
}

func TestPublishResumesAfterAFailure(t *testing.T) {
	reg := startRegistry(t)
	must(t, publish(t.Context(), writeRelease(t, reg.prefix, "1.0.0", "amd64"), strings.ToUpper(reg.prefix)))

	dir := writeRelease(t, reg.prefix, "1.1.0", "amd64")
	reg.denied.Store("PUT /v2/owner/charts/hangar/manifests/1.1.0")
	if publish(t.Context(), dir, "") == nil {
		t.Fatal("publish succeeded although the registry refused the chart")
	}
	reg.checkLatest(t, "1.0.0")

	reg.denied.Store("")
	must(t, publish(t.Context(), dir, ""))
	reg.checkLatest(t, "1.1.0")
}

func TestPublishRefusesBeforeItTags(t *testing.T) {
	reg := startRegistry(t)
	reg.checkRefused(t, t.TempDir(), "run make release")
	reg.checkRefused(t, writeRelease(t, "", "1.2.3", "amd64"), "without a registry")
	reg.checkRefused(t, writeRelease(t, reg.prefix+"/other", "1.2.3", "amd64"), "was built for")

	dir := writeRelease(t, reg.prefix, "1.2.3", "amd64")
	reg.denied.Store("GET /v2/owner/charts/")
	reg.checkRefused(t, dir, "look up")

	reg.denied.Store("")
	must(t, publish(t.Context(), dir, ""))
	reg.checkRefused(t, writeRelease(t, reg.prefix, "1.2.3", "arm64"), "already published with other content")

	must(t, os.Truncate(filepath.Join(dir, chartFile), 10))
	reg.checkRefused(t, dir, "does not match SHA256SUMS")
}
