package fleet

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
)

// minCachedWait is the least time that Propagate gives the cached processes before it lists them again.
const minCachedWait = 250 * time.Millisecond

// Barrier returns nil once the given processes have applied rev. If rev changes access, every
// metadata quorum then enforces it too, which stops gateways that the survey could not reach.
func (f *Monitor) Barrier(ctx context.Context, rev catalog.Revision, alive Confirmed) error {
	return f.await(ctx, rev, alive.nodes)
}

// Propagate is Barrier for a change that revokes nothing. It normally needs no listing, and may miss a
// process that has just started. That is harmless: a process updates its control state before it
// refuses a request, and epochs fence an outdated layout.
func (f *Monitor) Propagate(ctx context.Context, rev catalog.Revision) error {
	if f.sinceLastListing() < Recent {
		quick, cancel := context.WithTimeout(ctx, max(minCachedWait, 2*f.Silence()))
		err := f.await(quick, rev, f.filter(func(s sighting) bool { return s.silent.IsZero() }))
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}

	nodes, err := f.list(ctx, nodeapi.Quiet)
	if err != nil {
		return err
	}
	return f.await(ctx, rev, nodes)
}

func (f *Monitor) await(ctx context.Context, rev catalog.Revision, nodes []nodeapi.Node) error {
	if err := f.mirror.WaitRevision(ctx, rev); err != nil {
		return err
	}
	return nodeapi.AwaitRevision(ctx, f.conn, rev, nodes, f.fencingRing(rev))
}

// fencingRing returns the metadata ring that must enforce rev, or nil if rev does not change access.
// Any ring from rev on will do, because epochs fence the earlier ones: see docs/internals/protocol.md.
func (f *Monitor) fencingRing(rev catalog.Revision) *layout.Ring {
	v := f.mirror.View()
	if v.Access < rev || v.Layout == nil || len(v.Layout.Meta.Assign) == 0 {
		return nil
	}
	return &v.Layout.Meta
}
