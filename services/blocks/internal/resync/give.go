package resync

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// giveBytes bounds the references that are given up in one commit.
const giveBytes = 16 << 10

// confirmBlocks bounds the blocks of one Confirm request, which a hard disk must read within the
// request's timeout.
const confirmBlocks = 16

// adoptionLag is how long a member that fails to confirm may just not know the new ring yet.
const adoptionLag = 10 * time.Second

// release drops the blocks that belong to other nodes. After a layout change it also frees their space
// if that is short, and then sets Released.
func (m *Mover) release(ctx context.Context, ring *layout.Ring) error {
	silent := map[object.NodeID]bool{} // members that failed to confirm: not asked again in this pass
	err := m.give(ctx, ring, silent)

	m.mu.Lock()
	early := len(silent) > 0 && time.Since(m.began) < adoptionLag
	m.mu.Unlock()
	if early || m.Released.Load() == ring.Epoch {
		return err
	}

	if m.Given.Load() > 0 {
		err = errors.Join(err, m.Store.Compactor.CompactIfShort(ctx))
	}
	m.Released.Store(ring.Epoch)
	return err
}

// give drops what the node holds of partitions that it is no member of, each
// reference once all members have confirmed that they hold it. What they lack
// they fetch from here, or have found to be dead: then the hint that they send
// has it collected here. Either way a later pass is done. The error says that
// something is left. A witness gives up its blocks in the same way, to the keepers.
func (m *Mover) give(ctx context.Context, ring *layout.Ring, silent map[object.NodeID]bool) error {
	if ring.Bits >= blockapi.LeastSetBits {
		witnessed := func(p layout.Partition) bool { return ring.StandsBy(p, m.Self) }
		defer func() {
			// A keeper that answers has queued the live blocks that it lacks. The rest is garbage.
			if len(silent) == 0 {
				m.Witnessed.Store(0)
			} else if left, err := m.sumOf(ctx, ring, witnessed); err == nil {
				m.Witnessed.Store(left.Blocks)
			}
		}()
		surplus, err := m.sumOf(ctx, ring, func(p layout.Partition) bool { return witnessed(p) || !ring.Holds(p, m.Self) })
		if surplus.Refs == 0 || err != nil {
			return err
		}
	}
	var errs []error
	adopted := false
	for i := range ring.Partitions() {
		p := layout.Partition(i)
		members, member := others(ring, p, m.Self)
		if member && !ring.StandsBy(p, m.Self) || len(members) == 0 {
			continue
		}
		members = slices.DeleteFunc(members, func(n object.NodeID) bool { return n == ring.WitnessOf(p) })
		if slices.ContainsFunc(members, func(n object.NodeID) bool { return silent[n] }) {
			continue
		}
		span := blockapi.PartitionSpan(p, ring.Bits)
		d, err := m.Store.Peer.Digests(ctx, p, span, blockapi.Digest{})
		if err != nil {
			return err
		}
		if d.All.Refs == 0 {
			continue
		}
		if !adopted { // what is dropped is decided by this epoch
			if _, err := m.Store.Fence.Adopt(ctx, ring.Epoch); err != nil {
				return err
			}
			adopted = true
		}
		if err := m.givePartition(ctx, ring.Epoch, members, span, silent); err != nil {
			errs = append(errs, fault.Wrap(fault.KindOf(err), err, "giving up partition %d", p))
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return errors.Join(errs...)
}

// sumOf sums up the blocks of the selected partitions. It reads no disk while the index is unchanged.
func (m *Mover) sumOf(ctx context.Context, ring *layout.Ring, selected func(layout.Partition) bool) (blockapi.Digest, error) {
	some := blockapi.NoPartitions(ring.Bits)
	for p := range layout.Partition(ring.Partitions()) {
		if selected(p) {
			some.Add(p)
		}
	}
	return m.Store.Peer.Sum(ctx, some)
}

// Unfilled counts the partitions that the node has yet to copy, also as a former witness, and
// returns the percentage of bytes that it has copied.
func (m *Mover) Unfilled() (n, percent int) {
	ring := m.Ring()
	var left []layout.Partition
	for p := layout.Partition(0); ring != nil && int(p) < len(ring.Assign); p++ {
		if held, member := m.Store.Partitions.Held(p); member && !ring.StandsBy(p, m.Self) && (!held.Complete || ring.WitnessOf(p) == m.Self && m.doubts(p)) {
			left = append(left, p)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var progress nodeapi.Progress
	n = len(left)
	m.sum(&progress, len(slices.DeleteFunc(left, func(p layout.Partition) bool { return m.filled[p] != nil })))
	return n, int(min(99, 100*progress.Bytes/max(progress.BytesTotal, 1)))
}

func (m *Mover) givePartition(ctx context.Context, epoch uint64, members []object.NodeID, span blockapi.Span, silent map[object.NodeID]bool) error {
	l := blockapi.Listing{Span: span, Bytes: giveBytes}
	left := 0
	for {
		began := time.Now()
		page, err := m.Store.Peer.List(ctx, l)
		if err != nil {
			return err
		}
		lacking, err := m.confirm(ctx, epoch, members, page.Entries, silent)
		if err != nil {
			return err
		}
		left += len(lacking)
		given := except(page.Entries, lacking)
		if err := m.Store.Peer.Give(ctx, epoch, given); err != nil {
			return err
		}
		if err := m.Store.Collector.ForgetOwners(ctx, ownersOf(given)); err != nil {
			return err
		}
		for _, e := range given {
			m.Given.Add(int64(len(e.Owners)))
		}
		if l.After = page.Next; l.After == nil {
			break
		}
		// Nobody waits for this: it rests in any case.
		took := time.Since(began)
		if err := errors.Join(patience.Sleep(ctx, took), m.work.Rest(ctx, took)); err != nil {
			return err
		}
	}
	if left > 0 {
		return fault.New(fault.Unavailable, "%d references are not yet held by all members", left)
	}
	return nil
}

// confirm asks all members; it returns what some of them lack. A member that fails is noted in silent.
func (m *Mover) confirm(ctx context.Context, epoch uint64, members []object.NodeID, entries []blockapi.Entry, silent map[object.NodeID]bool) (map[int]bool, error) {
	lacking := make(map[int]bool)
	first := 0 // the position of the chunk's first reference
	for chunk := range slices.Chunk(entries, confirmBlocks) {
		for _, n := range members {
			some, err := m.Network.At(n).Confirm(ctx, epoch, m.Self, chunk)
			if err != nil {
				silent[n] = true
				return nil, err
			}
			for _, i := range some {
				lacking[first+i] = true
			}
		}
		for _, e := range chunk {
			adopted, err := m.adoptedAsMissing(ctx, members, e)
			if err != nil {
				return nil, err
			}
			for i := 0; adopted && i < len(e.Owners); i++ {
				delete(lacking, first+i)
			}
			first += len(e.Owners)
		}
	}
	return lacking, nil
}

// adoptedAsMissing reports whether this node has only the references of a block, and all members have
// them too. The members cannot confirm such a block, but dropping it here loses nothing.
func (m *Mover) adoptedAsMissing(ctx context.Context, members []object.NodeID, e blockapi.Entry) (bool, error) {
	if !m.Store.Inventory.HasGaps() {
		return false, nil
	}
	if unlocated, err := m.Store.Inventory.Unlocated(e.Hash); err != nil || !unlocated {
		return false, err
	}

	for _, n := range members {
		absent := slices.Clone(e.Owners)
		l := blockapi.Listing{Span: blockapi.One(e.Hash), Bytes: ownersBytes}
		for len(absent) > 0 {
			page, err := m.Network.At(n).List(ctx, l)
			if err != nil {
				return false, err
			}
			known := ownersOf(page.Entries)
			absent = slices.DeleteFunc(absent, func(o blockapi.Owner) bool { return slices.Contains(known, o) })
			if len(absent) > 0 && page.Next == nil {
				return false, nil
			}
			l.After = page.Next
		}
	}
	return true, nil
}

// ownersOf lists the owners in entries once each.
func ownersOf(entries []blockapi.Entry) (owners []blockapi.Owner) {
	seen := make(map[blockapi.Owner]bool)
	for _, e := range entries {
		for _, o := range e.Owners {
			if !seen[o] {
				seen[o] = true
				owners = append(owners, o)
			}
		}
	}
	return owners
}
