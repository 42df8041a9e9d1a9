package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// A fork of history needs no recorded loss: a disk can have run apart from the store, or return after
// --accept-loss. Its data may have later locks and lifecycle rules, so catalog.Layout.UnmergedOn holds the
// destructive jobs until it is merged.

// unmergedInterval is the time between two looks at the cached warnings of the nodes.
const unmergedInterval = 10 * time.Second

// unmergedWarnings are the sources of the warnings about data that awaits a merge.
var unmergedWarnings = []string{"split", "returned disks", "former meta", "former blocks"}

// WatchUnmerged keeps catalog.Layout.UnmergedOn up to date, until ctx ends.
func (o *Ops) WatchUnmerged(ctx context.Context) error {
	return o.Jobs.Repeat(ctx, "former-data", work.Schedule{Period: unmergedInterval}, func(ctx context.Context) error {
		l := o.View().Layout
		if l == nil || slices.Equal(unmergedOn(l, o.cachedUp()), l.UnmergedOn) {
			return nil
		}
		return o.recordUnmerged(ctx)
	})
}

// recordUnmerged updates catalog.Layout.UnmergedOn from a new survey.
func (o *Ops) recordUnmerged(ctx context.Context) error {
	return layoutWrite.Do(ctx, func() error {
		l, revision, err := o.Store.Layout(ctx)
		if err != nil {
			return err
		}
		alive, err := o.Fleet.Confirm(ctx, nodeapi.Quiet)
		if err != nil {
			return err
		}
		nodes := unmergedOn(l, alive.Nodes())
		if slices.Equal(nodes, l.UnmergedOn) {
			return nil
		}

		l.UnmergedOn = nodes
		revision, err = o.Store.ApplyLayout(ctx, *l, revision, 0)
		_, err = o.Propagate(ctx, revision, err)
		return err
	})
}

func (o *Ops) cachedUp() (up []nodeapi.Node) {
	for _, n := range o.Fleet.Cached() {
		if n.Up {
			up = append(up, n.Node)
		}
	}
	return up
}

// unmergedOn returns the value for l.UnmergedOn, given the nodes that are up.
func unmergedOn(l *catalog.Layout, up []nodeapi.Node) []object.NodeID {
	nodes := downWithUnmerged(l, up)
	for _, n := range up {
		if slices.ContainsFunc(n.WarningSources, func(source string) bool { return slices.Contains(unmergedWarnings, source) }) {
			nodes = append(nodes, reportedFor(l, n, up)...)
		}
	}
	slices.SortFunc(nodes, func(a, b object.NodeID) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(nodes)
}

// reportedFor returns the nodes that a node's warnings concern. A server reports through its admin node.
// That node gets a new id at each start, so the server's storage nodes are listed instead.
func reportedFor(l *catalog.Layout, reporter nodeapi.Node, up []nodeapi.Node) (nodes []object.NodeID) {
	for _, n := range up {
		if reporter.Service == ops.ServiceAdmin && n.Hostname == reporter.Hostname && n.PID == reporter.PID && storesData(l, n.ID) {
			nodes = append(nodes, n.ID)
		}
	}
	if len(nodes) == 0 {
		return []object.NodeID{reporter.ID}
	}
	return nodes
}

// downWithUnmerged returns the nodes that have gone down before their former data was merged. They keep
// the hold until they return or leave the layout.
func downWithUnmerged(l *catalog.Layout, up []nodeapi.Node) []object.NodeID {
	return slices.DeleteFunc(slices.Clone(l.UnmergedOn), func(id object.NodeID) bool {
		return !storesData(l, id) || slices.ContainsFunc(up, func(n nodeapi.Node) bool { return n.ID == id })
	})
}

func storesData(l *catalog.Layout, id object.NodeID) bool {
	return slices.Contains(l.Meta.Nodes, id) || slices.Contains(l.Blocks.Nodes, id)
}

// unmergedDownWarnings stands in for the warnings of the nodes that are down.
func unmergedDownWarnings(l *catalog.Layout, up []nodeapi.Node) (all []string) {
	if l == nil {
		return nil
	}
	for _, id := range downWithUnmerged(l, up) {
		all = append(all, fmt.Sprintf("node %s went down before the former data beside it was merged, so objects and backups do not expire. "+
			"Bring the node back, or replace it if it is lost, and run hangar recover", id))
	}
	return all
}
