package remote

import (
	"context"
	"net/http"
	"strings"
)

// Google and Cloudflare R2 decompress an object with Content-Encoding: gzip unless the request
// accepts gzip. Always accepting gzip is no remedy, because proxies then compress other objects.

// mayBeTranscoded reports whether a response may hold the decompressed content of an object.
func mayBeTranscoded(resp *http.Response) bool {
	h := resp.Header
	return h.Get("Content-Encoding") == "" && !fromHangar(h) &&
		(resp.ContentLength < 0 || strings.HasPrefix(h.Get("Etag"), "W/") || h.Get("X-Goog-Stored-Content-Encoding") == "gzip")
}

// undoTranscoding repeats a request and accepts gzip. It returns the new response if that holds
// stored bytes, and otherwise the first. Compression on the fly drops the length or alters the ETag.
func (b *Bucket) undoTranscoding(ctx context.Context, at *site, r request, first *http.Response) (*http.Response, error) {
	r.asStored, r.acceptEncoding = false, "gzip"
	second, err := b.sendTo(ctx, at, &r)
	if err != nil {
		first.Body.Close()
		return nil, err
	}
	etag := strings.TrimPrefix(first.Header.Get("Etag"), "W/")
	if h := second.Header; h.Get("Content-Encoding") == "gzip" && second.ContentLength >= 0 && (etag == "" || bare(h.Get("Etag")) == bare(etag)) {
		first, second = second, first
	}
	second.Body.Close()
	return first, nil
}
