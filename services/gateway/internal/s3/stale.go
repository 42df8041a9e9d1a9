package s3

import (
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/outage"
)

// allowStaleReads lets the request read without a quorum, if the bucket allows stale reads and the
// operation only reads.
func (c *call) allowStaleReads() {
	if c.route.staleOK && bool(c.bucket.StaleReads) {
		c.stale = new(metaapi.Stale)
	}
}

// setStaleHeaders marks a response that may be stale, and forbids caches to reuse it.
func (c *call) setStaleHeaders(resp *httpd.Response) {
	if !webapi.SetStaleHeaders(resp, c.stale) {
		return
	}
	keep := "no-cache"
	for _, f := range resp.Header {
		if strings.EqualFold(f.Name, "Cache-Control") && strings.Contains(strings.ToLower(f.Value), "no-store") {
			keep = "no-store"
		}
	}
	replaceField(resp, httpd.Field{Name: "Cache-Control", Value: "private, " + keep})
}

// explainPartialObject rewords the error of a read without a quorum that failed because only some
// of the object's blocks are reachable.
func (c *call) explainPartialObject(e *webapi.Error) {
	if since, _ := c.stale.Since(); since.IsZero() || c.at.scope() != onObject || e.Status < http.StatusInternalServerError {
		return
	}
	e.Code, e.Detail = serviceUnavailable, "Not all of this object is stored here, and other zones do not answer."
	if out := outage.Of(e.Cause); out != nil {
		e.Detail = "Not all of this object is stored here. " + out.Error()
	}
}
