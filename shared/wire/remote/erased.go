package remote

import (
	"context"
	"net/http"
)

// These headers of a HEAD request name a version by its replication.ErasureName: see
// docs/format/replication.md. Stores other than Hangar, and older releases, ignore them.
const (
	// HeaderErased asks whether either store has deleted the version. The response has the answer in the
	// same header.
	HeaderErased = "X-Hangar-Erased"
	// HeaderSourceErased reports that the sender has deleted the version.
	HeaderSourceErased = "X-Hangar-Source-Erased"
)

// Erased asks a Hangar that replicates back whether it, or the source, has deleted a version on purpose.
func (b *Bucket) Erased(ctx context.Context, key, versionID, name string) (bool, error) {
	answer, err := b.headErasure(ctx, key, versionID, HeaderErased, name)
	return answer.Get(HeaderErased) == "true", err
}

// ReportErasure tells a Hangar that replicates back that the source has deleted a version. It is idempotent.
func (b *Bucket) ReportErasure(ctx context.Context, key, versionID, name string) error {
	_, err := b.headErasure(ctx, key, versionID, HeaderSourceErased, name)
	return err
}

func (b *Bucket) headErasure(ctx context.Context, key, versionID, header, name string) (http.Header, error) {
	version := Selection{Key: key, VersionID: versionID}
	r := version.request(http.MethodHead)
	r.header.Set(header, name)
	r.header.Set(HeaderOrigin, b.at.Origin)
	out, err := b.call(ctx, r)
	if absent(err) || Status(err) == http.StatusMethodNotAllowed { // an ordinary answer, of a store that ignores the header
		return nil, nil
	}
	return out.header, err
}
