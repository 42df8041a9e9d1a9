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
func (m *Mover) takeWhileFull(ctx context.Context, from origin, n object.NodeID, p layout.Partition, page blockapi.Page) error {
	if witness, ok := m.standIn(from.epoch, p); ok {
		if err := m.copyToWitness(ctx, from, witness, page); !fault.Is(err, fault.StorageFull) {
			return err
		}
	}

	for _, e := range page.Entries {
		for owner := range slices.Chunk(e.Owners, 1) { // with several owners, bring would use Writer.Take
			if err := m.bring(ctx, from, n, blockapi.Entry{Hash: e.Hash, Owners: owner}, m.Store.Writer.TakeInReserve); err != nil {
				return err
			}
		}
	}
	return nil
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
