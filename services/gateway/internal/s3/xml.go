package s3

import (
	"io"
	"net/http"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
)

const xmlType = "application/xml"

// respondBody returns a 200 response with the given body.
func (r *request) respondBody(contentType string, body []byte) *httpd.Response {
	resp := r.response(http.StatusOK, 2)
	resp.Set(hdrContentType, contentType)
	resp.Body = body
	return resp
}

// respondWith finishes a document, and returns a 200 response with the document as its body.
func (r *request) respondWith(x *s3xml.Writer) *httpd.Response {
	return r.respondBody(xmlType, x.Finish())
}

// respondWithPooled is respondWith for a pooled document, which is recycled once it has been sent.
func (r *request) respondWithPooled(x *s3xml.Writer) *httpd.Response {
	resp := r.respondBody(xmlType, nil)
	resp.Length = int64(len(x.Finish()))
	resp.Stream = x.Reader()
	return resp
}

// document reads the body of a request, a short document, into v. It can be called again:
// policies may ask for what is in the body before the operation does.
func (c *caller) document(v any) error {
	c.rawOnce.Do(func() {
		c.raw, c.rawErr = readDocument(c.bodySource(maxXMLBytes))
		if c.lenient {
			c.raw = standardDocument(c.route.op, c.raw)
		}
	})
	if c.rawErr != nil {
		return c.rawErr
	}
	return parseXML(c.raw, v)
}

// readDocument reads a whole request body, which verifies its signature and checksums. The result
// is UTF-8, unless the document declares another encoding.
func readDocument(src content.Source) ([]byte, error) {
	body, err := content.New(src)
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(io.LimitReader(body, src.Limit+1))
	if err == nil && int64(len(raw)) > src.Limit {
		err = fail(malformedXML, "The document exceeds %d bytes.", src.Limit)
	}
	if err != nil {
		return nil, err
	}
	return charset.UTF8(raw)
}

// parseXML is s3xml.Parse with its errors reported as MalformedXML.
func parseXML(raw []byte, v any) error {
	if err := s3xml.Parse(raw, v); err != nil {
		return &webapi.Error{Code: malformedXML, Cause: err}
	}
	return nil
}
