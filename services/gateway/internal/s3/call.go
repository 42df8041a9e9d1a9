package s3

import (
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

// caller is an authenticated or anonymous request. Handlers of operations without a bucket receive
// a caller.
type caller struct {
	*request
	api      *API
	identity *sigv4.Identity
	// key is nil for a request without a signature.
	key *catalog.Key
	// admission is the authorization under which the request runs. The metadata nodes enforce it: see
	// call.store.
	admission access.Admission
	// facts are the values of the condition keys that all APIs share.
	facts *webapi.Facts
	// resource is the object in the request line.
	resource *policyResource

	// Policy conditions may need the following values before the operation does. Each value is read
	// only once.
	copyFrom     *policyResource // the source of a copy, see the method original
	copyFromOnce sync.Once
	tags         []objects.Tag // see requestedTags
	tagsErr      error
	tagsOnce     sync.Once
	uploadState  *objects.Begun // see loadUpload
	uploadErr    error
	uploadOnce   sync.Once
	raw          []byte // the body, see the method document
	rawErr       error
	rawOnce      sync.Once
}

// call is a request that is authorized on a bucket. Handlers of bucket and object operations
// receive a call.
type call struct {
	*caller
	bucket *catalog.Bucket
	// needsObjectACL is set if only the object's ACL can still allow the request.
	needsObjectACL bool
	// stale records whether the request read possibly stale data. The field is nil if stale reads are
	// not allowed.
	stale *metaapi.Stale
	// occasion and origin are as in objects.Caller.
	occasion *events.Occasion
	origin   replication.Identity
	// sseKey is the SSE-C key of the object, and sourceSSEKey is the SSE-C key of a copy's source.
	// Both keys may be nil.
	sseKey, sourceSSEKey *clientkey.Key
	// clientEncrypted is set if the object uses SSE-C, even though the request may not carry the key.
	clientEncrypted atomic.Bool
	// sealedBy is the name of the KMS key that encrypts the object at rest, or empty for a root key.
	// The pointer is nil if Hangar did not encrypt the object.
	sealedBy atomic.Pointer[string]
}

// body returns the request body, which is verified as it is read.
func (c *caller) body(limit int64) (*content.Body, error) { return content.New(c.bodySource(limit)) }

func (c *caller) bodySource(limit int64) content.Source {
	src := content.Source{Length: c.req.ContentLength, Headers: c.headers, Identity: c.identity, Limit: limit, Batcher: &c.api.batcher}
	if c.req.Body != nil {
		src.Reader = c.req.Body
		if limit <= maxLongXMLBytes {
			src.Reader = &documentBody{request: c.request, limit: limit}
		}
	}
	return src
}

// smallDocumentBytes is how many bytes of a buffered request body may be read without reserving
// memory.
const smallDocumentBytes = 32 << 10

// documentBody reads a request body that the operation holds in memory. Once the body exceeds
// smallDocumentBytes, reading waits for a reservation from the server's memory budget.
type documentBody struct {
	*request
	limit    int64
	reserved bool
}

func (b *documentBody) Read(p []byte) (int, error) {
	if !b.reserved && b.req.Body.Count() > smallDocumentBytes {
		size := b.limit
		if declared := b.req.ContentLength; declared >= 0 {
			size = min(size, declared)
		}
		if err := b.req.ReserveDocument(b.ctx, size); err != nil {
			return 0, err
		}
		b.reserved = true
	}
	return b.req.Body.Read(p)
}

// location returns the object or version that the request addresses.
func (c *call) location() objects.Location {
	at := c.resource.location(c.bucket)
	if c.route.objectACL {
		at.Guard = aclReadGuard{c}
	}
	return at
}

// scope returns the scope of the request's row operations.
func (c *call) scope() metaapi.Scope { return metaapi.Scope{Admission: &c.admission, Stale: c.stale} }

// store returns the object operations on behalf of the request.
func (c *call) store() objects.Store { return c.storeUnder(&c.admission) }

// storeUnder is like store, for an object of a batch that has its own admission.
func (c *call) storeUnder(admission *access.Admission) objects.Store {
	scope := c.scope()
	scope.Admission = admission
	return c.api.Store.For(objects.Caller{Scope: scope, Occasion: c.occasion, Origin: c.origin})
}
