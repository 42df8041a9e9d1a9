package s3_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// TestServerSideEncryption checks that responses report whether Hangar encrypted each object, and that requests
// for encryption are rejected while encryption at rest is not enabled.
func TestServerSideEncryption(t *testing.T) {
	const name = "X-Amz-Server-Side-Encryption"
	root := sealkey.New()
	keys := sealkey.Open(nil, nil)
	ring := seal.Follow(func() *sealkey.Ring { return keys })
	late := fault.New(fault.NotImplemented, "there is no root key")
	store := newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), storeConfig{
		Seals: ring, MinPartBytes: 1,
	})
	e := start(t, setup{store: store, unsealed: func() error { return late }})
	if a := e.request(owner, "PUT", "/photos/early", nil); a.StatusCode != http.StatusOK || a.Header.Get(name) != "" {
		t.Errorf("stored as it is: %d %v", a.StatusCode, a.Header)
	}

	if a := e.request(owner, "PUT", "/photos/k", nil, name, "AES256"); a.StatusCode != http.StatusNotImplemented || !strings.Contains(a.body, "no root key") {
		t.Errorf("got %d %s; want status 501 about the root key", a.StatusCode, a.body)
	}
	e.request(owner, "GET", "/photos?encryption", nil).want(t, "no default yet", 404, "ServerSideEncryptionConfigurationNotFoundError")
	late = nil
	keys = sealkey.Open([]sealkey.Line{{ID: root.ID(), Key: &root}}, nil)

	for _, c := range []struct{ method, path, source, want string }{
		{"GET", "/photos/early", "", ""}, {"PUT", "/photos/k", "", "AES256"}, {"HEAD", "/photos/k", "", "AES256"},
		{"POST", "/photos/k?uploads", "", "AES256"}, {"PUT", "/photos/copy", "/photos/early", "AES256"}, {"GET", "/photos/copy", "", "AES256"},
	} {
		var header []string
		if c.source != "" {
			header = []string{"x-amz-copy-source", c.source}
		}
		if a := e.request(owner, c.method, c.path, nil, header...); a.StatusCode != http.StatusOK || a.Header.Get(name) != c.want {
			t.Errorf("%s %s: %d %v %s", c.method, c.path, a.StatusCode, a.Header, a.body)
		}
	}

	e.wants("put", e.request(owner, "PUT", "/photos/k", nil, "Content-Type", "image/png", "X-Amz-Meta-By", "me"), http.StatusOK)
	if a := e.request(owner, "GET", "/photos?list-type=2&metadata=true", nil); !strings.Contains(a.body, "<X-Amz-Meta-By>me<") || !strings.Contains(a.body, "image/png") {
		t.Errorf("the listing lacks encrypted metadata: %s", a.body)
	}

	e.request(owner, "GET", "/photos/k", nil, name, "AES256").want(t, "a read that asks for encryption", 400, "InvalidArgument")
	if a := e.request(owner, "GET", "/photos?encryption", nil); !strings.Contains(a.body, "<SSEAlgorithm>AES256<") {
		t.Errorf("the default: %s", a.body)
	}
}
