package console

import (
	"net/http"
	"strings"
	"testing"
)

func TestObjectsNeverBecomeActiveContent(t *testing.T) {
	gateway := http.Header{
		"Content-Type": {"text/html"}, "Content-Disposition": {"inline"}, "Cache-Control": {"public"}, "Location": {"/elsewhere"},
		"Set-Cookie": {"a=b"}, "Access-Control-Allow-Origin": {"*"}, "Etag": {`"1"`}, "X-Amz-Meta-Camera": {"old"},
	}
	const octets = "application/octet-stream"

	for preview, want := range map[string]string{
		"": octets, "text/html": octets, "text/javascript": octets, "text/css": octets, "application/xhtml+xml": octets, "image/x+xml": octets,
		"image/png,text/html": octets, "image/png;,text/html": octets, "image/png\n": octets,
		"image/png": "image/png", "image/svg+xml": "image/svg+xml", "video/mp4": "video/mp4", "audio/x-wav": "audio/x-wav", pdf: pdf,
	} {
		h := ResponseHeader(gateway, "folder/ü\r\n.html", preview)
		disposition := "attachment"
		if preview == pdf {
			disposition = "inline"
		}

		for name, value := range map[string]string{
			"Content-Type": want, "Content-Disposition": disposition + "; filename*=utf-8''%C3%BC%0D%0A.html", "X-Content-Type-Options": "nosniff", "Cache-Control": "no-store",
			"Location": "", "Set-Cookie": "", "Access-Control-Allow-Origin": "", "Etag": `"1"`, "X-Amz-Meta-Camera": "old", ObjectTypeHeader: "text/html",
		} {
			if got := h.Get(name); got != value {
				t.Errorf("preview %q: %s is %q, want %q", preview, name, got, value)
			}
		}

		if policy := h.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "sandbox; default-src 'none'") {
			t.Errorf("preview %q: the policy is %q", preview, policy)
		}
	}
}

func TestOnlyPreviewsAreDecoded(t *testing.T) {
	for preview, want := range map[string]string{"": "", "text/plain": "gzip", "image/svg+xml": "gzip"} {
		h := ResponseHeader(http.Header{"Content-Encoding": {"gzip"}}, "app.js", preview)
		if got := h.Get("Content-Encoding"); got != want {
			t.Errorf("preview %q: Content-Encoding is %q, want %q", preview, got, want)
		}
	}
}
