package console

import (
	"mime"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
)

// ObjectTypeHeader holds the Content-Type that is stored with an object.
const ObjectTypeHeader = "X-Hangar-Content-Type"

// StoredPrefix precedes the names of StoredHeaders between the browser and the admin service, so that
// a page can copy them to another object without their taking effect.
const StoredPrefix = "X-Hangar-Stored-"

// StoredHeaders are the standard headers besides Content-Type that S3 stores with an object.
var StoredHeaders = []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"}

const pdf = "application/pdf"

// previewType matches the media types in which an object may be served from the console's origin.
// The pattern must never match a script, a style sheet or HTML, because the console's pages trust
// their own origin. An SVG image runs no script in an img element, and is downloaded when its URL
// is opened.
var previewType = regexp.MustCompile(`^((image|audio|video)/[a-z0-9.-]+|image/svg\+xml|` + pdf + `)$`)

// passedHeaders are the headers of a gateway's response that reach the browser, besides X-Amz-*.
var passedHeaders = []string{"Accept-Ranges", "Content-Range", "Etag", "Last-Modified"}

// ResponseHeader returns the header with which a gateway's response is served from the console's
// origin. The console's origin holds the session, so an object must never load there as a document
// or a script, regardless of the content type in the object or the request. The parameter `preview`
// is the content type that the page asks for.
func ResponseHeader(gateway http.Header, key, preview string) http.Header {
	h := http.Header{}
	for name, values := range gateway {
		if strings.HasPrefix(name, "X-Amz-") || slices.Contains(passedHeaders, name) {
			h[name] = values
		}
		if slices.Contains(StoredHeaders, name) {
			h[StoredPrefix+name] = values
		}
	}

	// A browser decodes a response with a Content-Encoding, so only a preview gets that header. A
	// download has the stored bytes.
	if encoding := gateway.Get("Content-Encoding"); encoding != "" && preview != "" {
		h.Set("Content-Encoding", encoding)
	}

	h.Set(ObjectTypeHeader, gateway.Get("Content-Type"))
	if !previewType.MatchString(preview) {
		preview = "application/octet-stream"
	}

	disposition := "attachment"
	if preview == pdf { // the browser's PDF viewer runs in a separate origin
		disposition = "inline"
	}

	h.Set("Content-Type", preview)
	h.Set("Content-Disposition", mime.FormatMediaType(disposition, map[string]string{"filename": path.Base(key)}))
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'self'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // nginx would read far ahead, and then stall the transfer
	return h
}
