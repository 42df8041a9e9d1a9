package layouts

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/coordinator"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// ChangeStatus returns how far the layout change under way has come, nil when
// none is.
func (o *Ops) ChangeStatus(ctx context.Context) *coordinator.Status {
	if o.Driver == nil {
		return nil
	}
	return o.Driver.Status(ctx, o.View())
}

// Abort takes the layout version back that is under way: data stays where it
// was, and what was copied meanwhile is dropped by who got it.
func (o *Ops) Abort(ctx context.Context, version uint64) (ops.Receipt, error) {
	l, rev, err := o.Store.AbortChange(ctx, version)
	if err != nil {
		return ops.Receipt{}, err
	}
	if o.Driver != nil {
		o.Driver.Counts().Aborted.Add(1)
	}
	o.RecordHistory(ctx, l)
	return o.Propagate(ctx, rev, nil)
}

// SkipDead declares the nodes dead that a change under way waits for and that
// are down. It is refused when some partition of blocks would be left without a
// majority of members that have everything: then only the way back is safe.
func (o *Ops) SkipDead(ctx context.Context, version uint64) (out adminv2.SkippedNodes, r ops.Receipt, err error) {
	l, _, err := o.Store.Layout(ctx)
	switch {
	case err != nil:
		return out, r, err
	case l == nil || l.Change == nil:
		return out, r, fault.New(fault.Conflict, "no layout change is under way")
	}
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return out, r, err
	}
	var dead, receivers []object.NodeID // receivers are the dead nodes that were to take over blocks
	for _, s := range catalog.StorageServices {
		if !l.Ring(s).Joint() {
			continue
		}
		for _, n := range l.Ring(s).Nodes {
			if !alive.Up(n) && !slices.Contains(l.Change.Skip, n) {
				dead = append(dead, n)
			}
		}
	}
	for p := range l.Blocks.Assign {
		for _, n := range l.Blocks.Gains(layout.Partition(p)) {
			if slices.Contains(dead, n) && !slices.Contains(receivers, n) {
				receivers = append(receivers, n)
			}
		}
	}
	_, rev, err := o.Store.SkipNodes(ctx, version, dead, func(l *catalog.Layout) error {
		return fault.Wrap(fault.Conflict, coordinator.Risk(&l.Blocks, l.Change.Skip),
			"skipping these nodes is not safe: bring them back, or abort the change")
	})
	r, err = o.Propagate(ctx, rev, err)
	return adminv2.SkippedNodes{AckUpdated: adminv2.Nodes(dead), SyncUpdated: adminv2.Nodes(receivers)}, r, err
}

// SetConsistency changes what reads and writes wait for.
func (o *Ops) SetConsistency(ctx context.Context, mode catalog.Consistency) (ops.Receipt, error) {
	rev, err := o.Store.SetConsistency(ctx, mode)
	return o.Done(ctx, rev, err)
}

// Duty returns what a storage node is needed for at present.
func (o *Ops) Duty(service string, n object.NodeID) adminv2.Duty {
	l := o.View().Layout
	if l == nil {
		return adminv2.DutyNone
	}
	ring := l.Ring(service)
	before := Holds(ring.Assign, ring.Nodes, n)
	if !ring.Joint() {
		switch {
		case before:
			return adminv2.DutyServing
		case ring.Epoch > 1 && (o.Driver == nil || o.Driver.Settled(service) != ring.Epoch):
			return adminv2.DutyLeaving // cannot be told apart from one that never was there
		}
		return adminv2.DutyNone
	}
	after := Holds(ring.Next, ring.Nodes, n)
	switch {
	case before && after:
		return adminv2.DutyServing
	case before:
		return adminv2.DutyLeaving
	case after:
		return adminv2.DutyJoining
	}
	return adminv2.DutyNone
}

// Holds reports whether n is in any of the sets.
func Holds(sets [][]uint16, nodes []object.NodeID, n object.NodeID) bool {
	i := slices.Index(nodes, n)
	return i >= 0 && slices.ContainsFunc(sets, func(set []uint16) bool { return slices.Contains(set, uint16(i)) })
}

// SkipLost tells a running layout change to skip the lost nodes, if the change would otherwise wait
// for them forever.
func (o *Ops) SkipLost(ctx context.Context, nodes []object.NodeID) error {
	l, _, err := o.Store.Layout(ctx)
	if err != nil || l == nil || l.Change == nil {
		return err
	}
	if !slices.ContainsFunc(catalog.StorageServices, func(s string) bool { return waitsForever(l.Ring(s), nodes) }) {
		return nil
	}
	_, rev, err := o.Store.SkipNodes(ctx, l.Version, nodes, func(l *catalog.Layout) error {
		return fault.Wrap(fault.Conflict, coordinator.Risk(&l.Blocks, l.Change.Skip), "cannot abandon the machine's data")
	})
	_, err = o.Propagate(ctx, rev, err)
	return err
}

// waitsForever reports whether the layout change of one service cannot finish without the given
// nodes.
func waitsForever(ring *layout.Ring, nodes []object.NodeID) bool {
	up := layout.AllUpExcept(nodes...)
	for p := range layout.Partition(len(ring.Next)) {
		if !ring.FinalMargin(p, up).AllUp {
			return true
		}

		// A witness has no full copy of the data, so it cannot replace a lost source of a transfer.
		sources := ring.Sets(p)[0]
		witness := ring.WitnessOf(p)
		if slices.ContainsFunc(nodes, sources.Has) && !sources.Margin(witness, up.Except(witness)).HasQuorum() {
			return true
		}
	}
	return false
}
