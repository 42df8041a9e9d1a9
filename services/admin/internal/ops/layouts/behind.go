package layouts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// RecordBehind stores since when each metadata node has been down while the others could accept writes,
// and forgets the nodes that have caught up. If starting is set, a node that has not announced itself
// yet does not count as down.
func (o *Ops) RecordBehind(ctx context.Context, starting bool) error {
	v := o.View()
	if v.Layout == nil || o.Mirror.Doubt() != nil {
		return nil //nolint:nilerr // a doubted control state is not written to
	}

	nodes := o.Fleet.Cached()
	edit := func(behind map[string]time.Time) { updateBehind(behind, &v.Layout.Meta, nodes, starting, o.Now()) }
	stored := cmp.Or(v.Ages, new(catalog.Ages)).Behind
	next := map[string]time.Time{}
	maps.Copy(next, stored)
	edit(next)
	if maps.Equal(next, stored) {
		return nil
	}
	_, err := o.Store.UpdateBehind(ctx, edit)
	return err
}

func updateBehind(behind map[string]time.Time, ring *layout.Ring, nodes fleet.Cached, starting bool, now time.Time) {
	known := map[object.NodeID]fleet.Node{}
	var offline []object.NodeID
	for _, n := range nodes {
		known[n.ID] = n
		if n.Up {
			offline = append(offline, n.OfflineNodes...)
		}
	}
	writable := layout.Liveness(func(id object.NodeID) bool { return known[id].Up && known[id].Failing == "" }).Except(offline...)

	before := maps.Clone(behind)
	clear(behind)
	for _, id := range ring.Nodes {
		since, recorded := before[id.String()]
		n, seen := known[id]
		switch {
		case writable(id) && (!recorded || caughtUp(n.Node, since)):
		case recorded:
			behind[id.String()] = since
		case starting && !seen && !slices.Contains(offline, id):
		case missesWrites(ring, id, writable):
			behind[id.String()] = now.UTC()
		}
	}
}

// missesWrites reports whether a partition of a node has a quorum without it.
func missesWrites(ring *layout.Ring, id object.NodeID, up layout.Liveness) bool {
	for p := range layout.Partition(len(ring.Assign)) {
		if ring.Sets(p)[0].Has(id) && ring.PartitionMargin(p, up).HasQuorum() {
			return true
		}
	}
	return false
}

func caughtUp(n nodeapi.Node, since time.Time) bool {
	return n.Disk != nil && n.ComparedAt >= since.Unix()
}

// lossOf returns the record for giving up nodes, or nil if the others have all acknowledged rows. It
// also describes the survivors that are known to have missed some.
func (o *Ops) lossOf(l *catalog.Layout, lost []object.NodeID, alive fleet.Confirmed) (_ *catalog.Loss, behind []string) {
	v := o.View()
	next := l.Loss.Extend(o.Now().UTC())
	survivor := map[object.NodeID]bool{}
	for p := range layout.Partition(len(l.Meta.Assign)) {
		if l.Meta.PartitionMargin(p, layout.AllUpExcept(lost...)).HasAllWrites() {
			continue
		}
		set := l.Meta.Sets(p)[0]
		next.Tolerated = min(next.Tolerated, set.Majority()-1)
		for _, id := range set {
			survivor[id] = !slices.Contains(lost, id)
			if _, known := next.Nodes[id.String()]; !survivor[id] && !known {
				next.Nodes[id.String()] = v.Age(id)
			}
		}
	}
	if len(survivor) == 0 {
		return nil, nil
	}

	for _, n := range alive.Nodes() {
		since, recorded := cmp.Or(v.Ages, new(catalog.Ages)).Behind[n.ID.String()]
		if !survivor[n.ID] || !recorded || caughtUp(n, since) {
			continue
		}
		behind = append(behind, fmt.Sprintf("%s on %s has been behind since %s: it was offline or refused writes, and has not caught up. Objects written since then may be missing, and deleted ones may reappear.",
			cmp.Or(n.DiskPath, n.Dir), n.Hostname, since.Format(time.RFC3339)))
		if next.BehindSince.IsZero() || since.Before(next.BehindSince) {
			next.BehindSince = since
		}
	}
	return next, behind
}

// raiseAges gives each node of a loss the highest age that a surviving node has heard from it. The control
// state can be minutes behind, and a rolled-back copy of that age would pass for the node's last state.
func (o *Ops) raiseAges(ctx context.Context, loss *catalog.Loss) {
	survivors := slices.DeleteFunc(slices.Clone(o.Fleet.Cached()), func(n ops.Node) bool { return !n.Up || n.Service != ops.ServiceMeta })
	answers := ops.AskEach(ctx, o.Cluster, survivors, ops.Question{Services: ops.StorageServices, Timeout: statisticsTimeout},
		func(ctx context.Context, r nodeapi.Remote) (nodeapi.Statistics, error) { return r.Statistics(ctx) })
	for id, err := range answers.Failed { // a survivor with a failing disk must not prevent the recovery
		o.Log.WarnContext(ctx, "cannot ask a metadata node how recent the lost nodes' rows were", "node", id, "error", err)
	}

	for _, s := range answers.Success {
		for id, recorded := range loss.Nodes {
			if heard := s.PeerAges[id]; recorded.Before(heard) && !heard.Before(recorded) {
				loss.Nodes[id] = heard
			}
		}
	}
}

// SetLoss replaces the layout's record of a loss. A new record also starts a check of all versions.
// Errors: Conflict if the layout has another version.
func (o *Ops) SetLoss(ctx context.Context, version uint64, to *catalog.Loss) error {
	l, expect, err := o.Store.Layout(ctx)
	if err != nil {
		return err
	}
	if l.Version != version {
		return fault.New(fault.Conflict, "the layout has changed meanwhile: run hangar recover again")
	}

	l.Loss = to
	if to != nil {
		l.LossSuspected++
	}
	revision, err := o.Store.ApplyLayout(ctx, *l, expect, 0)
	if err != nil {
		return err
	}
	return o.Mirror.WaitRevision(ctx, revision)
}
