package resync

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// A full keeper lacks the blocks that its witness took, and frees space only after a layout change.
// So the change must not wait for it to fetch them: the next witness stands in instead. Each block was
// on a majority, so only a minority of the keepers lack it. The other keepers and the witness are then
// a majority of the next replica set, unless that set is smaller.

// takeWhileFull stores a page that node n has listed on the witness, or else in this node's reserve.
// If that is used up too, the witness of a partition also stands in for a new keeper.
func (m *Mover) takeWhileFull(ctx context.Context, from origin, n object.NodeID, p layout.Partition, page blockapi.Page) error {
	if witness, ok := m.standIn(from.epoch, p); ok {
		if err := m.copyToWitness(ctx, from, witness, page); !fault.Is(err, fault.StorageFull) {
			return err
		}
	}

	for _, e := range page.Entries {
		for owner := range slices.Chunk(e.Owners, 1) { // with several owners, bring would use Writer.Take
			e.Owners = owner
			err := m.bring(ctx, from, n, e, m.Store.Writer.TakeInReserve)
			if fault.Is(err, fault.StorageFull) && m.Ring().NextLastIsWitness && m.leaveToOthers(ctx, from, e) {
				continue
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// leaveToOthers stores a block on the other members of its next replica set, and reports whether they
// are a majority and all have it. The block is then as safe as an upload that this node has missed.
// If some of them are full too, the block needs only as many copies as it had. The leftover of a failed
// upload would otherwise hold the change up.
func (m *Mover) leaveToOthers(ctx context.Context, from origin, e blockapi.Entry) bool {
	ring := m.Ring()
	if !ring.Joint() || ring.Epoch != from.epoch {
		return false
	}

	sets := ring.Sets(layout.OfHash(e.Hash, ring.Bits))
	next := sets[1]
	rest := slices.DeleteFunc(slices.Clone(next), func(n object.NodeID) bool { return n == m.Self })
	if len(rest) < next.Majority() {
		return false
	}

	for _, owner := range e.Owners {
		stored := 0
		for _, n := range rest {
			switch err := m.Network.CopyTo(ctx, from.epoch, n, from.nodes, owner, e.Hash); {
			case err == nil:
				stored++
			case !fault.Is(err, fault.StorageFull):
				return false
			}
		}
		if stored < len(rest) && stored < max(1, m.countHolders(ctx, from, sets[0], owner, e.Hash)) {
			return false // the caller stores the block itself, or reports its own full disk
		}
	}
	return true
}

// countHolders returns how many members of a replica set may have a reference. That includes a member
// that is dead or does not answer.
func (m *Mover) countHolders(ctx context.Context, from origin, set layout.ReplicaSet, owner blockapi.Owner, h object.Hash) int {
	holders := len(set)
	if lacking, _, err := m.Store.Inventory.Lacking(h, []blockapi.Owner{owner}); err == nil && len(lacking) > 0 && set.Has(m.Self) {
		holders--
	}

	hasOwner := func(e blockapi.Entry) bool { return slices.Contains(e.Owners, owner) }
	for _, n := range from.nodes {
		page, err := m.Network.At(n).List(ctx, blockapi.Listing{Epoch: from.epoch, Span: blockapi.One(h), Bytes: fillBytes})
		if err == nil && set.Has(n) && page.Next == nil && !slices.ContainsFunc(page.Entries, hasOwner) {
			holders--
		}
	}
	return holders
}

// standIn returns the witness that may take the blocks of p for which this node has no space.
func (m *Mover) standIn(epoch uint64, p layout.Partition) (witness object.NodeID, ok bool) {
	ring := m.Ring()
	if !ring.Joint() || ring.Epoch != epoch {
		return witness, false
	}

	held, _ := m.Store.Partitions.Held(p)
	wasKeeper := held.Complete && ring.Holds(p, m.Self) && ring.WitnessOf(p) != m.Self
	witness = ring.FinalWitnessOf(p)
	return witness, wasKeeper && !witness.IsZero() && !ring.Shrinks(p)
}

// copyToWitness stores on the witness all listed references that this node lacks.
func (m *Mover) copyToWitness(ctx context.Context, from origin, witness object.NodeID, page blockapi.Page) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(max(m.Concurrency(), 1))
	for _, e := range page.Entries {
		g.Go(func() error {
			lacking, held, err := m.Store.Inventory.Lacking(e.Hash, e.Owners)
			if !held {
				lacking = e.Owners
			}
			for i := 0; err == nil && i < len(lacking); i++ {
				err = m.Network.CopyTo(ctx, from.epoch, witness, from.nodes, lacking[i], e.Hash)
			}

			switch {
			case fault.Is(err, fault.Corrupt): // no replica can read it, and the queue reports that
				return m.Store.Resync.Want(ctx, []index.Wanted{{Hash: e.Hash}})
			case fault.Is(err, fault.NotFound): // it was collected meanwhile
				return nil
			}
			return fault.Wrap(fault.KindOf(err), err, "this node is full, and its witness cannot stand in")
		})
	}
	return g.Wait()
}
