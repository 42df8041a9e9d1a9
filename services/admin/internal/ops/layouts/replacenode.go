package layouts

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// TakePlaces gives a metadata node that restarted with a new id the layout role of its predecessor.
// TakePlaces replaces one node per call, and does nothing during a layout change. Staged layout
// changes are kept.
func (o *Ops) TakePlaces(ctx context.Context) error {
	l := o.View().Layout
	if l == nil || l.Change != nil {
		return nil
	}

	up := o.Fleet.Cached().Up()
	role := func(n object.NodeID) bool {
		return slices.ContainsFunc(l.Roles, func(r catalog.Role) bool { return r.Node == n && r.Service == ops.ServiceMeta })
	}
	for _, n := range o.Fleet.Cached() {
		for _, old := range n.Replaces {
			if n.Service == ops.ServiceMeta && n.Up && !role(n.ID) && role(old) && !up[old] {
				return o.replaceNode(ctx, old, n.ID)
			}
		}
	}
	return nil
}

// replaceNode gives up the rows of the old node, unless a survey finds that it is back.
func (o *Ops) replaceNode(ctx context.Context, old, by object.NodeID) error {
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil || alive.Up(old) {
		return err
	}
	l, expect, err := o.Store.Layout(ctx)
	if err != nil || l == nil {
		return err
	}

	// Any process can forge an entry in the node list, but only metadata nodes can answer this
	// request.
	if _, err := nodeapi.AskAdopt(ctx, o.Caller, ops.ServiceMeta, by, l.Meta.Epoch); err != nil {
		return err
	}
	next, err := l.Replace(old, by, o.Now())
	if err != nil {
		return err
	}
	if _, err := o.Store.ApplyLayout(ctx, next, expect, 0); fault.Is(err, fault.Conflict) {
		return nil // another process changed the layout first
	} else if err != nil {
		return err
	}

	o.Log.WarnContext(ctx, "a metadata node that restarted empty replaces its predecessor in the layout", "node", by, "before", old, "version", next.Version)
	o.RecordHistory(ctx, &next)
	return nil
}
