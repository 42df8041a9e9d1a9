package s3

import (
	"context"
	"net/http"
	"strconv"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Erasures holds the deletions that keep two-way replication from bringing a version back.
type Erasures interface {
	// Erased reports whether a version was deleted here, or at the target that asks.
	Erased(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, asker replication.Identity, key, name string) (bool, error)
	// RecordErasure durably stores a deletion at a target. It is idempotent.
	RecordErasure(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, sender replication.Identity, key string, c replication.Change) error
}

// concernsErasure reports whether a HEAD request asks about a deleted version, or reports one, and comes
// from a key that may replicate. Any other is an ordinary request.
func (c *call) concernsErasure() bool {
	named := c.header(remote.HeaderErased) != "" || c.header(remote.HeaderSourceErased) != ""
	return named && len(c.bucket.Remotes) > 0 && !c.identity.Presigned && c.admission.May(c.resource.ask(replicateObject, access.Own))
}

// exchangeErasure answers a request for which concernsErasure holds.
func (a *API) exchangeErasure(c *call) (*httpd.Response, error) {
	header := remote.HeaderErased
	if c.header(header) == "" {
		header = remote.HeaderSourceErased
	}
	name, peer := c.header(header), replication.ParseIdentity(c.header(remote.HeaderOrigin))
	removal, valid := replication.ParseErasureName(name)
	if !valid || len(name) > replication.MaxErasureName {
		return nil, badArgument(header, name, "The header must name a version.")
	}

	erased := true
	var err error
	if header == remote.HeaderErased {
		erased, err = a.Erasures.Erased(c.ctx, c.scope(), c.bucket, peer, c.at.key, name)
	} else {
		err = a.Erasures.RecordErasure(c.ctx, c.scope(), c.bucket, peer, c.at.key, removal)
	}
	if err != nil {
		return nil, err
	}
	resp := c.response(http.StatusOK, 1)
	resp.Set(remote.HeaderErased, strconv.FormatBool(erased))
	return resp, nil
}
