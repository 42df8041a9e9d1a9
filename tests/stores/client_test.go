package stores

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/wire/remote"
)

// testProbe checks that Probe detects exactly the store's missing features, and leaves no objects
// behind.
func (s *store) testProbe(t *testing.T) {
	bucket := s.bucket(t, "probe")
	b := s.open(t, s.url, bucket)
	require.NoError(t, b.Probe(t.Context()))
	var lacks []string
	for feature, has := range b.Traits() {
		if !has && !strings.Contains(feature, "-header") {
			lacks = append(lacks, feature)
		}
	}

	slices.Sort(lacks)
	if !slices.Equal(lacks, s.lacks) {
		t.Errorf("the store is said to lack %v, want %v", lacks, s.lacks)
	}
	if left := s.inventory(t, bucket); len(left) > 0 {
		t.Errorf("probes have left %q", left)
	}
}

// inventory lists the key of every version and delete marker.
func (s *store) inventory(t *testing.T, bucket string) (keys []string) {
	t.Helper()
	if !s.versions {
		out, err := s.direct.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &bucket})
		require.NoError(t, err)
		for _, o := range out.Contents {
			keys = append(keys, *o.Key)
		}
		return keys
	}

	out, err := s.direct.ListObjectVersions(t.Context(), &s3.ListObjectVersionsInput{Bucket: &bucket})
	require.NoError(t, err)
	for _, v := range out.Versions {
		keys = append(keys, *v.Key)
	}

	for _, m := range out.DeleteMarkers {
		keys = append(keys, *m.Key)
	}
	return keys
}

// corrupting starts a proxy that flips one bit in large uploads. The returned counter is the number
// of uploads still to corrupt.
func (s *store) corrupting(t *testing.T) (at string, uploads *atomic.Int32) {
	to, err := url.Parse(s.url)
	require.NoError(t, err)
	uploads = &atomic.Int32{}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > 50_000 && uploads.Add(-1) >= 0 {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				panic(http.ErrAbortHandler)
			}
			body[5000] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, uploads
}

// oneUpload implements remote.Uploads.
type oneUpload struct{ id string }

func (u *oneUpload) Find(context.Context, string) (string, error) { return u.id, nil }
func (u *oneUpload) Begun(_ context.Context, _, id string) error  { u.id = id; return nil }
func (u *oneUpload) Ended(string)                                 { u.id = "" }

// testCorruption checks that content corrupted in transit is never stored, even if its MD5 is not
// known in advance, and that the next attempt succeeds.
func (s *store) testCorruption(t *testing.T) {
	bucket, data := s.bucket(t, "corruption"), content(100_000)
	at, corrupt := s.corrupting(t)
	b := s.open(t, at, bucket)
	for _, key := range []string{"whole", "multipart"} {
		src := &remote.Source{Size: int64(len(data)), Uploads: &oneUpload{}}
		if key == "multipart" {
			src.Parts = make([]remote.Part, 1)
		}

		src.Read = func(_ context.Context, _ remote.Span, use func(io.Reader, int64) error) error {
			return use(bytes.NewReader(data), src.Size)
		}
		corrupt.Store(1)
		if _, err := b.Copy(t.Context(), &remote.Object{Key: key}, src); !remote.WrongDigest(err) && !errors.Is(err, remote.ErrCorrupted) {
			t.Errorf("%s, corrupted: %v", key, err)
		}
		if stored, _ := get(t, s.direct, bucket, key); stored != nil {
			t.Errorf("%s: corrupt content is stored", key)
		}

		_, err := b.Copy(t.Context(), &remote.Object{Key: key}, src)
		require.NoError(t, err)
		if stored, _ := get(t, s.direct, bucket, key); !bytes.Equal(stored, data) {
			t.Errorf("%s: the second attempt has stored other content", key)
		}
	}
}

// testKeys writes keys that some stores normalize to the same name. Each key must either be refused
// or keep its own content.
func (s *store) testKeys(t *testing.T) {
	b := s.open(t, s.url, s.bucket(t, "keys"))
	var written []string
	for _, key := range []string{"x", "/x", "a/b", "a//b", "a/./b", "c/../a/b", `a\b`, "e\u0301", "\u00e9", "t", "t/", "u/", "u", "v/w", "v", "y", "y/z", "ü +%&=?#\"'<>"} {
		release, err := b.Reserve(t.Context(), key)
		if err == nil {
			err = b.WriteFile(t.Context(), &remote.Object{Key: key, OnTop: true}, []byte(key))
			release()
		}
		if err == nil {
			written = append(written, key)
			continue
		}

		t.Logf("%q: %v", key, err)
		if s.name == "hangar" || s.name == "amazon" || slices.Contains([]string{"x", "a/b", "e\u0301", "t"}, key) {
			t.Errorf("%q is refused", key)
		}
	}

	for _, key := range written {
		if data, err := b.ReadFile(t.Context(), key); string(data) != key || err != nil {
			t.Errorf("%q has the content %q, %v", key, data, err)
		}
	}
}
