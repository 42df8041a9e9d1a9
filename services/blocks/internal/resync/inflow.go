package resync

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/layout"
)

// inflowTimeout bounds the delay that a hung source adds to a pass.
const inflowTimeout = 3 * time.Second

// reserveInflow sets aside the space for the partitions that a layout change has yet to copy here.
// Clients could otherwise fill the disk first, and the change would never end.
func (m *Mover) reserveInflow(ctx context.Context, ring *layout.Ring) {
	if !ring.Joint() {
		m.Store.Writer.Inflow.End()
		return
	}

	ctx, cancel := context.WithTimeout(ctx, inflowTimeout)
	defer cancel()

	var lacking atomic.Int64
	var g errgroup.Group
	g.SetLimit(bulkSources)
	for n, wanted := range m.bySource(ring, m.incoming(ring)) {
		g.Go(func() error {
			theirs, remote := m.Network.At(n).Sum(ctx, wanted)
			mine, local := m.Store.Peer.Sum(ctx, wanted)
			if err := errors.Join(remote, local); err != nil {
				return err
			}
			lacking.Add(max(theirs.Bytes-mine.Bytes, 0))
			return nil
		})
	}

	if err := g.Wait(); err != nil {
		m.Log.DebugContext(ctx, "space is reserved for only a part of the layout change", "error", err)
	}
	m.Store.Writer.Inflow.Expect(lacking.Load())
}

// incoming lists the partitions that the node has yet to copy, as a new replica or a former witness.
func (m *Mover) incoming(ring *layout.Ring) (partitions []layout.Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for p := range layout.Partition(ring.Partitions()) {
		held, member := m.Store.Partitions.Held(p)
		if member && !ring.StandsBy(p, m.Self) && (!held.Complete || ring.WitnessOf(p) == m.Self && !m.sure[p]) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// postpone reports whether a block can wait for resync after the change. That holds for uploads that the
// node has refused and a majority has stored: fetching them now would take the reserved space after all.
func (m *Mover) postpone(ctx context.Context, from origin, e blockapi.Entry) bool {
	older := func(o blockapi.Owner) bool { return !m.Store.Writer.Inflow.Refused(o) }
	return !slices.ContainsFunc(e.Owners, older) && m.leaveToOthers(ctx, from, e)
}
