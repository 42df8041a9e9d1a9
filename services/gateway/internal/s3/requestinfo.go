package s3

import (
	"cmp"
	"net/http"
	"strings"
	"sync"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/rows/audit"
)

// maxBatch is the maximum number of objects logged for one request. Only uploads of tar archives
// can exceed the limit.
const maxBatch = 100_000

// auditBatch collects the objects named in a request body, for the audit log. It is safe for
// concurrent use.
type auditBatch struct {
	mu      sync.Mutex
	objects []audit.Object // guarded by mu
}

// add records an object. err is the error of the operation on that object, or nil.
func (b *auditBatch) add(key, version string, err error) {
	o := audit.Object{Key: key, Version: version}
	if err != nil {
		o.Error = describe(err).Name
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.objects) < maxBatch {
		b.objects = append(b.objects, o)
	}
}

// requestInfo describes a finished request for usage accounting and logs.
func (a *API) requestInfo(x *exchange, resp *httpd.Response) webapi.About {
	about := a.About(audit.ViaS3, x.req)
	about.Bucket = x.named()
	about.BucketName = x.at.bucket
	about.Batch = x.batch.objects
	about.Error = x.refusal
	about.Answer = resp.Header
	about.Length = resp.Length
	if x.caller != nil {
		about.Identity, about.Key = x.caller.identity, x.caller.key
	}

	about.Object = audit.Object{Key: x.at.key, Version: x.query.get("versionId")}
	for _, f := range resp.Header {
		if f.Name == hdrVersion {
			about.Object.Version = cmp.Or(about.Object.Version, f.Value)
		}
	}
	if about.Writes && strings.Contains(x.operation(), "Copy") {
		if from, version, err := copySource(x.header(hdrCopySource)); err == nil {
			about.Source = from.bucket + "/" + from.key
			if b := x.view.Resolve(about.Key, from.bucket); b != nil {
				about.CopiedFrom = &webapi.CopySource{Bucket: b, BucketName: from.bucket, Object: audit.Object{Key: from.key, Version: version}}
			}
		}
	}

	// A POST to a bucket changes objects, not the bucket. The context has an audit.Origin only if the
	// request was authorized.
	changesBucket := about.Writes && x.at.scope() == onBucket && x.req.Method != http.MethodPost
	about.RefusedChange = changesBucket && about.Key != nil && about.Error != "" && audit.OriginOf(x.ctx).ID == ""
	return about
}

// operation returns the name of the S3 operation, or "Unknown" if the request matched no route.
func (r *request) operation() string {
	if r.route == nil {
		return "Unknown"
	}
	return r.route.op
}
