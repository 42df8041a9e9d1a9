package s3

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Names of header fields, in the case they are sent in.
const (
	hdrContentType  = "Content-Type"
	hdrETag         = "ETag"
	hdrLastModified = "Last-Modified"
	hdrLocation     = "Location"
	hdrRequestID    = "x-amz-request-id"
	hdrHostID       = "x-amz-id-2"
	hdrBucketRegion = "x-amz-bucket-region"
	hdrCopySource   = "x-amz-copy-source"
	hdrVersion      = "x-amz-version-id"
	hdrFromVersion  = "x-amz-copy-source-version-id"
	hdrDeleteMarker = "x-amz-delete-marker"
	hdrStorageClass = "x-amz-storage-class"
	hdrRedirect     = "x-amz-website-redirect-location"

	amzPrefix    = "x-amz-"
	metaPrefix   = "x-amz-meta-"
	sumPrefix    = "x-amz-checksum-"
	hdrSumType   = "x-amz-checksum-type"
	hdrSumMode   = "x-amz-checksum-mode"
	hdrAlgorithm = "x-amz-checksum-algorithm"
	hdrPartCount = "x-amz-mp-parts-count"
)

// hostID is S3's second request id, which names the server. One value is as
// good as another.
const hostID = "hangar"

func idHeaders(r *httpd.Request, room int) []httpd.Field {
	h := make([]httpd.Field, 0, room+2)
	return append(h, httpd.Field{Name: hdrRequestID, Value: r.ID}, httpd.Field{Name: hdrHostID, Value: hostID})
}

// demand is an x-amz- header that asks for something that Hangar does not do. A name
// that ends in a dash stands for all that begin so.
type demand struct {
	name string
	// void are the values that ask for nothing, or for what is the case anyway.
	void []string
}

// unbuilt are refused: to pass over them would be to promise what does not happen.
// Every other header that Hangar does not know is passed over, as S3 does.
var unbuilt = []demand{
	{name: "x-amz-if-", void: []string{""}}, // conditions of deletes
	{name: "x-amz-rename-", void: []string{""}},
	{name: hdrEncryption + "-", void: []string{"", "false", "False", "e30="}}, // the context of a key; e30= is {}
	{name: "x-amz-write-offset-bytes", void: []string{""}},
	{name: "x-amz-object-lock-event-hold", void: []string{"", "OFF"}},
	{name: "x-amz-object-lock-event-hold-", void: []string{""}},
	{name: "x-amz-bucket-namespace", void: []string{"", "global"}},
}

// refuseUnbuilt reports the first header that asks for what does not exist.
func (a *API) refuseUnbuilt(b *catalog.Bucket, headers sigv4.Headers) error {
	for i := range headers {
		if !headers[i].HasPrefix(amzPrefix) {
			continue
		}
		name, value := strings.ToLower(headers[i].Name), headers[i].Value
		if name == hdrACL || strings.HasPrefix(name, grantPrefix) {
			if _, copies := headers.Get(hdrCopySource); copies > 0 {
				continue // judged with what else the copy changes; see attributes
			}
			if err := a.checkACLHeaders(b, headers); err != nil {
				return err
			}
			continue
		}
		if isClientKeyHeader(name) || name == hdrKMSKey || name == hdrBucketKey {
			continue
		}
		for _, d := range unbuilt {
			named := d.name == name || strings.HasSuffix(d.name, "-") && strings.HasPrefix(name, d.name)
			if !named || slices.Contains(d.void, value) {
				continue
			}
			return fail(notImplemented, "The header %q, as given, implies functionality that is not implemented.", name)
		}
	}
	return a.checkEncryption(headers)
}

// conditions are the headers that a link may hold in its query and that are obeyed
// there: to pass over one is to overwrite what it protects.
var conditions = []string{"if-match", "if-none-match", "if-modified-since", "if-unmodified-since"}

// isHeader reports whether a parameter stands for a header.
func isHeader(param string) bool {
	name := strings.ToLower(param)
	return strings.HasPrefix(name, amzPrefix) || slices.Contains(conditions, name)
}

// ofTheBody reports the headers that describe a body. In the query of a link they
// describe the one that its maker had, which is none.
func ofTheBody(name string) bool {
	switch name {
	case "x-amz-content-sha256", "x-amz-sdk-checksum-algorithm", "x-amz-trailer", "x-amz-decoded-content-length":
		return true
	case hdrAlgorithm, hdrSumMode, hdrSumType:
		return false
	}
	return strings.HasPrefix(name, sumPrefix)
}

// hoist takes in the headers that the query holds instead of the request, as SDKs
// write them into links. One that came as well counts once.
func (c *caller) hoist() error {
	for _, p := range c.query {
		name := strings.ToLower(p.name)
		if !isHeader(name) || ofTheBody(name) {
			continue
		}
		condition := slices.Contains(conditions, name)
		switch came, n := c.headers.Get(name); {
		case n == 0 && (condition || c.identity.QuerySigned):
			c.headers = append(c.headers, sigv4.Header{Name: name, Value: p.value})
		case n > 0 && condition && came != p.value:
			return fail(invalidArgument, "The condition %s differs between header and query.", p.name)
		}
	}
	return nil
}

// visible reports whether s can stand in a header field as it is: printable
// ASCII.
func visible(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// noControl reports whether s is free of control characters, which would break
// a header section.
func noControl(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7F })
}

// httpTime reads a date of a condition; a bad one counts as absent (RFC 9110,
// section 13.1.3).
func httpTime(s string) (t time.Time) {
	if s != "" {
		t, _ = http.ParseTime(s) // zero after an error
	}
	return t
}
