package remote

import (
	"context"
	"net/http"
)

// HeaderErased in a HEAD request names a version, and in the response 404 says that the version was
// deleted on purpose: see docs/format/replication.md.
const HeaderErased = "X-Hangar-Erased"

// Erased asks a Hangar that replicates back whether one of its clients has deleted a version. The name
// is the version's replication.ErasureName. Other stores and older releases answer no.
func (b *Bucket) Erased(ctx context.Context, key, versionID, name string) (bool, error) {
	version := Selection{Key: key, VersionID: versionID}
	r := version.request(http.MethodHead)
	r.header.Set(HeaderErased, name)
	_, err := b.call(ctx, r)
	switch {
	case absent(err):
		return asError(err).header.Get(HeaderErased) == "true", nil
	case Status(err) == http.StatusMethodNotAllowed: // a delete marker exists under that id
		return false, nil
	}
	return false, err
}
