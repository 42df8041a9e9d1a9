package s3

import (
	"context"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
)

// websiteRoute is the route by which website visitors read objects.
var websiteRoute = &route{op: "GetObject", staleOK: true, need: access.Read}

// ServeWebsiteObject serves an anonymous GET or HEAD of an object in a website bucket. See package
// site.
func (a *API) ServeWebsiteObject(ctx context.Context, r *httpd.Request, bucket, key string) (*httpd.Response, *webapi.Error) {
	visit := &request{ctx: ctx, req: r, view: a.View(), route: websiteRoute, at: target{bucket, key}, headers: headersOf(r)}
	resp, err := a.readWebsiteObject(visit)
	if err != nil {
		e := describe(err)
		a.LogFailure(ctx, r, e, err)
		return nil, e
	}
	return resp, nil
}

func (a *API) readWebsiteObject(r *request) (*httpd.Response, error) {
	visitor, err := a.newCaller(r, &sigv4.Identity{})
	if err != nil {
		return nil, err
	}

	ask := visitor.accessRequest()
	ask.Site = true
	bucket, err := visitor.admission.Bucket(r.ctx, ask)
	if err != nil {
		return nil, err
	}

	c := &call{caller: visitor, bucket: bucket}
	c.allowStaleReads()
	resp, err := a.read(c, r.req.Method == http.MethodHead)
	if err != nil {
		return nil, err
	}
	c.setStaleHeaders(resp)
	return resp, nil
}
