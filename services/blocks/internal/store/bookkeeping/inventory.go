// Package bookkeeping tracks the blocks of a store, the epoch and partitions of its node, and the
// queue of blocks to resync.
package bookkeeping

import (
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// Inventory reports which blocks the node stores, and how much space they take. It reads no block
// and writes nothing.
type Inventory struct {
	storage *storage.State

	// gaps is set if some referenced blocks may have no location, because their segment file is gone.
	gaps atomic.Bool

	// Background workers poll these queries, so the results are cached until the next commit.
	cachedUsage        kv.Seen[map[segment.ID]index.Usage]
	cachedFirstMissing kv.Seen[[]object.Hash]
}

// NewInventory returns the Inventory of a store.
func NewInventory(st *storage.State) *Inventory {
	return &Inventory{storage: st}
}

// Blocks lists up to limit blocks in the order of hashes that come after a hash,
// the zero hash: from the first.
func (inv *Inventory) Blocks(after object.Hash, limit int) (hashes []object.Hash, err error) {
	err = inv.storage.Index.View(func(r kv.Reader) error {
		hashes, err = index.BlocksAfter(r, after, limit)
		return err
	})
	return hashes, err
}

// Found is what the index knows of a block.
type Found struct {
	Present     bool
	StoredBytes int64
	References  int64
	// Owners are some of those that refer to it.
	Owners []blockapi.Owner
}

// Describe says what is known of a block, with up to owners of its owners. A
// block that is known to be bad is not present.
func (inv *Inventory) Describe(h object.Hash, owners int) (f Found, err error) {
	err = inv.storage.Index.View(func(r kv.Reader) error {
		b, found, err := index.FindBlock(r, h)
		if err != nil || !found {
			return err
		}

		f.Present = !b.Missing()
		f.StoredBytes = b.StoredBytes
		f.References = int64(b.Refs)
		ids, err := index.OwnersOf(r, h, owners)
		if err != nil {
			return err
		}

		for _, id := range ids {
			o, known, err := index.FindOwner(r, id)
			if err != nil {
				return err
			}
			if known {
				f.Owners = append(f.Owners, o.Owner)
			}
		}
		return nil
	})
	return f, err
}

// Lacking returns those of owners that do not refer to a block here, and
// whether there is a copy that is not known to be bad.
func (inv *Inventory) Lacking(h object.Hash, owners []blockapi.Owner) (lacking []blockapi.Owner, held bool, err error) {
	err = inv.storage.Index.View(func(r kv.Reader) error {
		b, found, err := index.FindBlock(r, h)
		if err != nil {
			return err
		}

		held = found && !b.Missing()
		for _, o := range owners {
			is, err := index.Refers(r, h, index.IDOf(o))
			if err != nil {
				return err
			}
			if !is {
				lacking = append(lacking, o)
			}
		}
		return nil
	})
	return lacking, held, err
}

// Unlocated reports whether the index has references to a block, but no record of its content.
func (inv *Inventory) Unlocated(h object.Hash) (bool, error) {
	b, found, err := inv.storage.Find(h)
	return found && b.Segment == index.Nowhere, err
}

// Owner reads one owner of a block here, if there is one.
func (inv *Inventory) Owner(h object.Hash) (o blockapi.Owner, found bool, err error) {
	var p blockapi.Page
	err = inv.storage.Index.View(func(r kv.Reader) error {
		p, err = index.List(r, blockapi.One(h), nil, 0)
		return err
	})
	if err != nil || len(p.Entries) == 0 {
		return o, false, err
	}
	return p.Entries[0].Owners[0], true, nil
}

// Owners lists up to limit owners that follow the given id.
func (inv *Inventory) Owners(after index.OwnerID, limit int) (owners []index.Owner, err error) {
	err = inv.storage.Index.View(func(r kv.Reader) error {
		owners, err = index.Owners(r, after, limit)
		return err
	})
	return owners, err
}

// Missing lists up to limit referenced blocks of which this node is known to have no intact copy,
// in hash order after the given hash. Other nodes may have them. An empty list reads no disk.
func (inv *Inventory) Missing(after object.Hash, limit int) ([]object.Hash, error) {
	list := func(after object.Hash, limit int) (hashes []object.Hash, err error) {
		err = inv.storage.Index.View(func(r kv.Reader) error {
			hashes, err = index.MissingAfter(r, after, limit)
			return err
		})
		return hashes, err
	}
	first, err := inv.cachedFirstMissing.Get(inv.storage.Committer, func() ([]object.Hash, error) { return list(object.Hash{}, 1) })
	if err != nil || len(first) == 0 {
		return nil, err
	}
	return list(after, limit)
}

// SetGaps records whether some referenced blocks may have no location, because their file is gone.
func (inv *Inventory) SetGaps(some bool) { inv.gaps.Store(some) }

// HasGaps reports whether some referenced blocks may have no location.
func (inv *Inventory) HasGaps() bool { return inv.gaps.Load() }

// LostBlocks returns the number of referenced blocks that were in segment files that are now
// missing.
func (inv *Inventory) LostBlocks() (n int64) {
	if !inv.gaps.Load() {
		return 0
	}
	err := inv.storage.Index.View(func(r kv.Reader) error {
		usage, err := index.SegmentUsage(r, index.Nowhere)
		n = usage.LiveBlocks
		return err
	})
	if err != nil {
		return 0 // requests report the index error
	}
	return n
}

// UsageBySegment returns the live blocks and bytes of each segment.
func (inv *Inventory) UsageBySegment() (map[segment.ID]index.Usage, error) {
	return inv.cachedUsage.Get(inv.storage.Committer, func() (live map[segment.ID]index.Usage, err error) {
		err = inv.storage.Index.View(func(r kv.Reader) error {
			live, err = index.Segments(r)
			return err
		})
		return live, err
	})
}

// VisitSegments calls visit for each segment that is not busy.
func (inv *Inventory) VisitSegments(visit func(segment.Info, index.Usage)) error {
	all, live, err := inv.Segments()
	for _, seg := range all {
		if !seg.Busy {
			visit(seg, live[seg.ID])
		}
	}
	return err
}

// Segments is all segments, and what lives in them.
func (inv *Inventory) Segments() (all []segment.Info, live map[segment.ID]index.Usage, err error) {
	// The files first: a segment that is not busy now has all its records in
	// the usage read after.
	all = inv.storage.Volumes.Segments()
	if live, err = inv.UsageBySegment(); err != nil {
		return nil, nil, err
	}
	return all, live, nil
}

// Directory is how a data directory fares.
type Directory struct {
	volume.Status
	LiveBytes, LiveBlocks int64
}

// Directories describes all data directories, the main one first.
func (inv *Inventory) Directories() (all []Directory, err error) {
	live, err := inv.UsageByDirectory()
	if err != nil {
		return nil, err
	}
	for _, st := range inv.storage.Volumes.Statuses() {
		d := Directory{Status: st, LiveBytes: live[st.Slot].LiveBytes, LiveBlocks: live[st.Slot].LiveBlocks}
		if d.State == volume.Draining && d.LiveBlocks == 0 && d.UsedBytes == 0 {
			d.State = volume.Empty
		}
		all = append(all, d)
	}
	return all, nil
}

// UsageByDirectory sums what lives in each directory.
func (inv *Inventory) UsageByDirectory() (map[volume.Slot]index.Usage, error) {
	sums := make(map[volume.Slot]index.Usage)
	usage, err := inv.UsageBySegment()
	for id, u := range usage {
		if id == index.Nowhere {
			continue
		}
		sum := sums[volume.SlotOf(id)]
		sum.LiveBytes += u.LiveBytes
		sum.LiveBlocks += u.LiveBlocks
		sums[volume.SlotOf(id)] = sum
	}
	return sums, err
}

// Draining lists the directories that are to be emptied and are not yet; only
// what lives and what their files take is told.
func (inv *Inventory) Draining() (left []Directory, err error) {
	live, err := inv.UsageByDirectory()
	if err != nil {
		return nil, err
	}
	for dir, used := range inv.storage.Volumes.Drained() {
		d := Directory{Status: volume.Status{Dir: dir, UsedBytes: used}, LiveBytes: live[dir.Slot].LiveBytes, LiveBlocks: live[dir.Slot].LiveBlocks}
		if d.LiveBlocks > 0 || d.UsedBytes > 0 {
			left = append(left, d)
		}
	}
	return left, nil
}

// Undrained is how many blocks live in directories that are drained.
func (inv *Inventory) Undrained() (n int64) {
	left, err := inv.Draining()
	if err != nil {
		return 0 // the drain itself reports it
	}
	for _, d := range left {
		n += d.LiveBlocks
	}
	return n
}
