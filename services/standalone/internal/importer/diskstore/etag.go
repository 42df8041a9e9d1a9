package diskstore

import (
	"net/http"
	"sync"

	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
)

// eagerDigestLimit is the largest object size for which the ETag is computed before the object is
// first sent. The ETag of a larger object is computed only on a repeated request, which the client
// sends after an ETag mismatch.
const eagerDigestLimit = 256 << 20

// digest is the ETag that is computed from the content of a large object.
type digest struct {
	once sync.Once
	etag string
	err  error
}

// markOpaqueETag tells the client not to verify a copy against the ETag of v, if that ETag is not
// derived from the content. S3 has no header for this purpose, so markOpaqueETag sets the SSE-C
// header, which implies that the ETag is not an MD5.
func (s *Store) markOpaqueETag(h http.Header, path string, v *miniodisks.Version) error {
	if v.OwnETag || v.Lost != nil {
		return nil //nolint:nilerr // reading the content reports the loss
	}

	d := new(digest)
	if v.Size > eagerDigestLimit {
		known, again := s.digests.LoadOrStore(path+"?"+v.ID, d)
		if !again {
			return nil
		}
		d = known.(*digest)
	}

	d.once.Do(func() { d.etag, d.err = s.Digest(v) })
	if d.err == nil && d.etag != v.ETag {
		h.Set("X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256")
	}
	return d.err
}
