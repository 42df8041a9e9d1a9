package remote

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Head holds the response headers for one version.
type Head struct {
	// Version holds the requested version id, and the size of the requested part or range.
	Version
	// Metadata holds the x-amz-meta- headers, keyed by lower-case name without that prefix.
	Metadata map[string]string
	Lock     Lock
	// Header has all fields of the response.
	Header http.Header
}

const (
	metaPrefix       = "X-Amz-Meta-"
	headerVersionID  = "X-Amz-Version-Id"
	headerEncryption = "X-Amz-Server-Side-Encryption"
)

func headOf(key, versionID string, h http.Header) *Head {
	head := &Head{Version: Version{Key: key, ID: versionID, ETag: bare(h.Get("Etag"))}, Metadata: map[string]string{}, Header: h}
	head.Lock = Lock{Mode: h.Get(headerLockMode), Hold: h.Get(headerLockHold)}
	// A missing field leaves the zero value.
	head.Size, _ = strconv.ParseInt(h.Get("Content-Length"), 10, 64)
	head.Modified, _ = http.ParseTime(h.Get("Last-Modified"))
	head.Lock.Until, _ = time.Parse(time.RFC3339, h.Get(headerLockUntil))
	for name, values := range h {
		if name, ok := strings.CutPrefix(name, metaPrefix); ok {
			head.Metadata[strings.ToLower(name)] = values[0]
		}
	}
	return head
}

// Count returns the value of a numeric header such as X-Amz-Tagging-Count, or 0 if the header is
// missing.
func (h *Head) Count(name string) int {
	n, _ := strconv.Atoi(h.Header.Get(name))
	return n
}

// Encrypted reports whether the store has encrypted the version at rest.
func (h *Head) Encrypted() bool { return h.Header.Get(headerEncryption) != "" }

// OpaqueETag reports whether the ETag is not derived from the MD5 of the content. The ETags of
// SSE-KMS and SSE-C only look like an MD5.
func (h *Head) OpaqueETag() bool {
	return !IsMD5(h.ETag) || strings.HasPrefix(h.Header.Get(headerEncryption), "aws:kms") || h.Header.Get(headerEncryption+"-Customer-Algorithm") != ""
}

// FromHangar reports whether the response came from a Hangar server.
func (h *Head) FromHangar() bool { return fromHangar(h.Header) }

// Checksum returns the additional checksum of the whole content, if the response has one.
func (h *Head) Checksum() Checksum {
	for algorithm := range hashes {
		value, err := base64.StdEncoding.DecodeString(h.Header.Get(checksumPrefix + algorithm))
		if err == nil && len(value) > 0 && h.Header.Get(checksumPrefix+"Type") != "COMPOSITE" {
			return Checksum{Algorithm: algorithm, Value: value}
		}
	}
	return Checksum{}
}

// Described returns the headers that a copy of the version preserves: see Object.Header.
func (h *Head) Described() http.Header {
	standard := []string{"Content-Type", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires", "X-Amz-Website-Redirect-Location"}
	kept := http.Header{}
	for name, values := range h.Header {
		if slices.Contains(standard, name) || strings.HasPrefix(name, metaPrefix) {
			kept[name] = values
		}
	}

	if h.Header.Get("X-Goog-Generation") != "" || h.Header.Get("X-Guploader-Uploadid") != "" {
		kept.Del("Expires")
		if slices.Contains(googleCacheDefaults, kept.Get("Cache-Control")) {
			kept.Del("Cache-Control")
		}
	}
	return kept
}

// googleCacheDefaults are the values of Cache-Control that Google Cloud Storage sends for an object
// that has none. Google stores no Expires, and computes that header for each response.
var googleCacheDefaults = []string{"public, max-age=3600", "private, max-age=0", "no-cache, no-store, max-age=0, must-revalidate"}

// Span is a piece of an object: one of its parts if Part is set, else Length bytes from Offset.
// The zero Span is the whole object.
type Span struct {
	Part           int
	Offset, Length int64
}

// Selection names the content to read.
type Selection struct {
	// VersionID is empty for the current version.
	Key, VersionID string
	Span
	// ETag makes the request fail with status 412 if the version has a different ETag.
	ETag string
	// Checksum asks for the additional checksum. Some stores reject a request for checksums.
	Checksum bool
}

func (s *Selection) request(method string) *request {
	r := &request{method: method, key: s.Key, versionID: s.VersionID, header: http.Header{}, asStored: true}
	if s.Part > 0 {
		r.query = url.Values{"partNumber": {strconv.Itoa(s.Part)}}
	} else if s.Length > 0 {
		r.header.Set("Range", fmt.Sprintf("bytes=%d-%d", s.Offset, s.Offset+s.Length-1))
	}
	if s.ETag != "" {
		r.header.Set("If-Match", quoted(s.ETag))
	}
	if s.Checksum {
		r.header.Set(checksumPrefix+"Mode", "ENABLED")
	}
	return r
}

// Head sends a HEAD request for a version, or for the current version if versionID is empty. The
// result is nil if the version does not exist.
func (b *Bucket) Head(ctx context.Context, key, versionID string) (*Head, error) {
	return b.HeadOf(ctx, Selection{Key: key, VersionID: versionID})
}

// HeadOf is like Head, but takes a Selection.
func (b *Bucket) HeadOf(ctx context.Context, s Selection) (*Head, error) {
	r := s.request(http.MethodHead)
	r.header.Set("X-Minio-Source-Proxy-Request", "false") // otherwise MinIO proxies the request to its replication targets
	out, err := b.call(ctx, r)
	switch {
	case absent(err):
		return nil, nil
	case Status(err) == http.StatusMethodNotAllowed && s.VersionID != "":
		return &Head{Version: Version{Key: s.Key, ID: s.VersionID, Marker: true}, Header: *asError(err).header}, nil
	case err != nil:
		return nil, err
	}
	return headOf(s.Key, s.VersionID, out.header), nil
}

// Download is the streamed content of an object. The caller must close the Download.
type Download struct {
	*Head
	io.Reader
	body io.Closer
	stop context.CancelFunc
}

// Close ends the transfer.
func (d *Download) Close() {
	_ = d.body.Close() // an error cannot matter for a read
	d.stop()
}

// Get begins to read content. The transfer fails if it stalls.
func (b *Bucket) Get(ctx context.Context, s Selection) (d *Download, err error) {
	err = b.retry(ctx, func() error {
		content, ctx, stop := watch(ctx, nil)
		resp, err := b.send(ctx, s.request(http.MethodGet)) //nolint:bodyclose // Download.Close does
		if err != nil {
			stop()
			return err
		}
		content.Reader = resp.Body
		d = &Download{Head: headOf(s.Key, s.VersionID, resp.Header), Reader: content, body: resp.Body, stop: stop}
		d.Size = resp.ContentLength // -1 if a proxy has removed the length
		return nil
	})
	return d, err
}

// ReadFile returns the content of a small object.
func (b *Bucket) ReadFile(ctx context.Context, key string) (data []byte, err error) {
	var failed error // Get has made its own retries
	err = b.retry(ctx, func() error {
		var d *Download
		if d, failed = b.Get(ctx, Selection{Key: key}); failed == nil {
			defer d.Close()
			if data, err = io.ReadAll(d); err != nil {
				return transportError(err)
			}
		}
		return nil
	})

	if failed != nil {
		return nil, failed
	}
	return data, err
}
