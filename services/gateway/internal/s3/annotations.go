package s3

import (
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
)

var noSuchAnnotation = code("NoSuchAnnotation", http.StatusNotFound, "The specified annotation does not exist.")

// readAnnotations serves ListObjectAnnotations and GetObjectAnnotation. No object has annotations, but
// SDKs list them on their own during a multipart copy.
func (a *API) readAnnotations(c *call) (*httpd.Response, error) {
	info, err := c.store().Head(c.ctx, c.location())
	if c.deniedByObjectACL(&info, err) {
		return nil, denied(notInObjectACL)
	}
	if err != nil {
		return nil, c.deleteMarkerError(err, &info)
	}
	if c.query.has("annotationName") {
		return nil, fail(noSuchAnnotation, "")
	}

	x := s3xml.NewDocument("ListObjectAnnotationsOutput")
	x.Element("Annotations", "")
	x.Element("Bucket", c.at.bucket)
	x.Echo("Key", c.at.key)
	x.Element("AnnotationCount", "0")
	resp := c.respondWith(x)
	resp.Set("x-amz-object-version-id", info.VersionID)
	return resp, nil
}
