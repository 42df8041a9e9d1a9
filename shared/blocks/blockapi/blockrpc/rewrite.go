package blockrpc

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// rewriteConcurrency is the number of blocks of one request that rewrite() processes concurrently.
const rewriteConcurrency = 2

// underReplicatedError means that a quorum answered a Reference request, but too few of the
// answering nodes have the listed blocks. The error is normal while a replica is down, and another
// one is a witness or has yet to repair a missed write.
type underReplicatedError struct{ hashes []object.Hash }

func (s *underReplicatedError) Error() string {
	return fmt.Sprintf("%d blocks are not held by a quorum of their replicas", len(s.hashes))
}

// underReplicated returns the blocks that too few of the answering nodes have.
func (r *references) underReplicated() (hashes []object.Hash) {
	for h, lackers := range r.lacking {
		if r.tooFew(lackers) {
			hashes = append(hashes, h)
		}
	}
	return hashes
}

// needsRewrite reports whether to stop waiting for answers, because a quorum has answered and
// the remaining nodes are unresponsive.
func (r *references) needsRewrite(h *health) bool {
	return r.all.reached() && h.absent(r.all.open())
}

// rewrite reads existing blocks and writes them again for a new manifest (owner), so that a quorum
// has the blocks.
func (c *Client) rewrite(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(rewriteConcurrency)
	for _, h := range hashes {
		g.Go(func() error {
			plain, err := c.Get(ctx, h)
			if fault.Is(err, fault.Corrupt) { // a restore sends the block after NotFound
				return fault.New(fault.NotFound, "no replica has an intact copy: %s", err)
			}
			if err != nil {
				return err
			}
			return c.Write(ctx, owner, plain, func(object.Hash) {})
		})
	}
	return g.Wait()
}
