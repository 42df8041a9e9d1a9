package resync

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// bulkSources is the number of nodes that are scanned at once.
const bulkSources = 4

// seekCost is about how many bytes a hard disk can scan in the time of reading the blocks one by one.
func seekCost(d blockapi.Digest) float64 { return float64(d.Blocks*(2<<20) + d.Bytes) }

// bulkCopy copies the blocks of many partitions in the order of their source's disk, once per epoch.
// Filling one partition after the other costs the source a seek per block, and scatters each object.
// This is only a head start: fill still decides whether a partition is complete.
func (m *Mover) bulkCopy(ctx context.Context, ring *layout.Ring, partitions []layout.Partition) {
	var untried []layout.Partition
	m.mu.Lock()
	for _, p := range partitions {
		if !m.copied[p] {
			untried = append(untried, p)
		}
		m.copied[p] = true
	}
	m.mu.Unlock()

	var g errgroup.Group
	g.SetLimit(bulkSources)
	for n, wanted := range m.bySource(ring, untried) {
		g.Go(func() error { return m.bulkCopyFrom(ctx, ring, n, wanted) })
	}

	if err := g.Wait(); err != nil && ctx.Err() == nil {
		m.Log.InfoContext(ctx, "cannot copy blocks in disk order: continuing by partition", "error", err)
	}
}

// bySource chooses one source for each partition.
func (m *Mover) bySource(ring *layout.Ring, partitions []layout.Partition) map[object.NodeID]blockapi.Partitions {
	chosen := make(map[object.NodeID]blockapi.Partitions)
	for _, p := range partitions {
		nodes := m.keepers(ring, p)
		if len(nodes) == 0 || ring.Bits < blockapi.LeastSetBits {
			continue
		}
		if final := ring.Sets(p)[len(ring.Sets(p))-1]; slices.ContainsFunc(nodes, final.Has) { // a leaving node may be dead
			nodes = slices.DeleteFunc(nodes, func(n object.NodeID) bool { return !final.Has(n) })
		}

		// Always the same choice, so that few disks are scanned.
		n := slices.MinFunc(nodes, func(a, b object.NodeID) int { return slices.Compare(a[:], b[:]) })
		if chosen[n] == nil {
			chosen[n] = blockapi.NoPartitions(ring.Bits)
		}
		chosen[n].Add(p)
	}
	return chosen
}

// keepers returns the sources of a partition without its witness.
func (m *Mover) keepers(ring *layout.Ring, p layout.Partition) []object.NodeID {
	nodes, _ := sources(ring, p, m.Self, false, m.dead())
	return slices.DeleteFunc(nodes, func(n object.NodeID) bool { return n == ring.WitnessOf(p) })
}

func (m *Mover) bulkCopyFrom(ctx context.Context, ring *layout.Ring, n object.NodeID, wanted blockapi.Partitions) error {
	peer := m.Network.At(n)
	everything := slices.Repeat([]byte{0xff}, len(wanted))
	var mine, allMine, theirs, allTheirs blockapi.Digest
	var g errgroup.Group
	g.Go(func() (err error) { mine, err = m.Store.Peer.Sum(ctx, wanted); return err })
	g.Go(func() (err error) { allMine, err = m.Store.Peer.Sum(ctx, everything); return err })
	g.Go(func() (err error) { theirs, err = peer.Sum(ctx, wanted); return err })
	g.Go(func() (err error) { allTheirs, err = peer.Sum(ctx, everything); return err })
	usage, err := m.Store.Usage()
	err = errors.Join(err, g.Wait())
	present := min(float64(usage.Blocks)/float64(max(allMine.Blocks, 1)), 1) // digests include a lost directory
	if err != nil || seekCost(theirs)-present*seekCost(mine) <= float64(allTheirs.Bytes) {
		return err // seeking to the missing blocks is faster than reading the whole disk
	}

	m.mu.Lock()
	m.expected.Add(theirs)
	m.mu.Unlock()

	seen := make([]fill, ring.Partitions())
	locate := func(h object.Hash) (origin, layout.Partition, *fill) {
		p := layout.OfHash(h, ring.Bits)
		return origin{ring.Epoch, m.keepers(ring, p)}, p, &seen[p]
	}

	l := blockapi.Listing{Epoch: ring.Epoch, Bytes: fillBytes, DiskOrder: wanted}
	for {
		page, err := peer.List(ctx, l) // the source reads while the previous page is written
		if err = errors.Join(err, g.Wait()); err != nil {
			return err
		}
		g.Go(func() error { return m.takePage(ctx, n, page, time.Now(), locate) })
		if now := m.Ring(); page.Next == nil || now == nil || now.Epoch != ring.Epoch {
			return g.Wait()
		}
		l.After = page.Next
	}
}
