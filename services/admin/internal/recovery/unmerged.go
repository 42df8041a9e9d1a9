package recovery

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// A fork of history needs no recorded loss: a disk can have run apart from the store, or return after
// --accept-loss. Its data may have later locks and lifecycle rules, so catalog.Layout.Unmerged holds the
// destructive jobs until it is merged.

// unmergedInterval is the time between two looks at the cached warnings of the nodes.
const unmergedInterval = 10 * time.Second

// unmergedWarnings are the sources of the warnings about data that awaits a merge.
var unmergedWarnings = []string{"split", "returned disks", "former meta", "former blocks"}

// WatchUnmerged keeps catalog.Layout.Unmerged up to date, until ctx ends.
func (o *Ops) WatchUnmerged(ctx context.Context) error {
	return o.Jobs.Repeat(ctx, "former-data", work.Schedule{Period: unmergedInterval}, func(ctx context.Context) error {
		cached := o.Fleet.Cached()
		var nodes []nodeapi.Node
		for _, n := range cached {
			if n.Up {
				nodes = append(nodes, n.Node)
			}
		}

		l := o.View().Layout
		if l == nil || hasUnmerged(l, nodes) == l.Unmerged {
			return nil
		}
		return o.recordUnmerged(ctx)
	})
}

// recordUnmerged updates catalog.Layout.Unmerged from a new survey.
func (o *Ops) recordUnmerged(ctx context.Context) error {
	return layoutWrite.Do(ctx, func() error {
		l, revision, err := o.Store.Layout(ctx)
		if err != nil {
			return err
		}
		alive, err := o.Fleet.Confirm(ctx, nodeapi.Quiet)
		if err != nil || hasUnmerged(l, alive.Nodes()) == l.Unmerged {
			return err
		}

		l.Unmerged = !l.Unmerged
		revision, err = o.Store.ApplyLayout(ctx, *l, revision, 0)
		_, err = o.Propagate(ctx, revision, err)
		return err
	})
}

// hasUnmerged returns the value for l.Unmerged, given the nodes that are up. The hold does not end while a
// metadata node is down, because the former data may be beside it.
func hasUnmerged(l *catalog.Layout, up []nodeapi.Node) bool {
	silent := slices.Clone(l.Meta.Nodes)
	for _, n := range up {
		if slices.ContainsFunc(n.WarningSources, func(source string) bool { return slices.Contains(unmergedWarnings, source) }) {
			return true
		}
		silent = slices.DeleteFunc(silent, func(id object.NodeID) bool { return id == n.ID })
	}
	return l.Unmerged && len(silent) > 0
}
