package s3

import (
	"cmp"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

// sharedWith is a bucket that pages of the given origins may use.
func sharedWith(origins []string) *catalog.Bucket {
	if len(origins) == 0 {
		return nil
	}
	return &catalog.Bucket{Settings: setting.Settings{CORS: setting.CORS{{
		AllowedOrigins: origins, AllowedMethods: []string{get, head, put, post, del}, AllowedHeaders: []string{"*"},
		ExposeHeaders: []string{"*", "ETag", "Content-Range", "Content-Disposition", "x-amz-request-id", "x-amz-version-id"}, // a * alone is not for pages that send cookies
	}}}}
}

// ruled is the bucket whose CORS rules hold for b, which may be nil.
func (a *API) ruled(b *catalog.Bucket) *catalog.Bucket {
	if b == nil || len(b.CORS) == 0 {
		return cmp.Or(a.shared, b)
	}
	return b
}

// share adds to an answer what lets pages of other origins see it, if the bucket
// has a rule for them.
func (a *API) share(x *exchange, resp *httpd.Response) {
	fields := webapi.CORS(a.ruled(x.named()), x.req)
	if kept := x.req.Method == get || x.req.Method == head; len(fields) == 1 && !kept {
		return // without a rule that fits there is only what caches heed
	}
	resp.Header = append(resp.Header, fields...)
}

func (a *API) preflight(x *exchange) (*httpd.Response, error) {
	_, err := access.Decide(x.ctx, a.Source(), &x.view, func(v access.Directory) (struct{}, error) {
		return struct{}{}, webapi.Preflight(a.ruled(v.Resolve(nil, x.at.bucket)), x.req)
	})
	if err != nil {
		return nil, err
	}
	return x.response(http.StatusOK, 0), nil
}
