package rebuild

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/indexing"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Rebuilder restores the lost entries of a corrupt index, from the segment files and the metadata.
type Rebuilder struct {
	storage   *storage.State
	auditor   *Auditor
	inventory *bookkeeping.Inventory
}

// NewRebuilder returns the Rebuilder of a store.
func NewRebuilder(st *storage.State, auditor *Auditor, inventory *bookkeeping.Inventory) *Rebuilder {
	return &Rebuilder{storage: st, auditor: auditor, inventory: inventory}
}

// Lost describes the damage to a block index, and the sources from which the index can be repaired.
type Lost struct {
	// Key reports whether the entry with the given key may have been lost.
	Key func(key []byte) bool
	// RolledBack is true if the whole index has reverted to an earlier state, so that its entries may
	// be outdated.
	RolledBack bool
	// Replicated reports whether other nodes also store a leaf (a range of block hashes). The
	// references to the blocks of a replicated leaf can be recovered from the other nodes.
	Replicated func(blockapi.Leaf) bool
	// Sole, unless nil, reports whether this node is the only replica of a leaf.
	Sole func(blockapi.Leaf) bool
	// Census, unless nil, lists block references from the metadata, for the ranges of block hashes
	// that no other node stores.
	Census blockapi.Census
}

// IndexedEnds returns, for each segment, the offset up to which the segment's records are indexed.
// If a segment file with live blocks is missing, the index is marked as damaged.
func (rb *Rebuilder) IndexedEnds(idx storage.Index, dirs []volume.Dir) (map[segment.ID]int64, error) {
	var usage map[segment.ID]index.Usage
	err := idx.View(func(r kv.Reader) (err error) {
		usage, err = index.Segments(r)
		return err
	})
	if err != nil {
		return nil, err
	}

	rb.inventory.SetGaps(usage[index.Nowhere].LiveBlocks > 0)
	durable := make(map[segment.ID]int64, len(usage))
	var gone []string
	for id, u := range usage {
		durable[id] = u.End
		if u.LiveBlocks == 0 || id == index.Nowhere {
			continue
		}
		at := slices.IndexFunc(dirs, func(d volume.Dir) bool { return d.Slot == volume.SlotOf(id) })
		if at < 0 {
			continue
		}
		if _, err := os.Stat(segment.Path(volume.SegmentsOf(dirs[at].Path), id)); errors.Is(err, os.ErrNotExist) {
			gone = append(gone, fmt.Sprintf("%s with %d blocks is gone", segment.Path(volume.SegmentsOf(dirs[at].Path), id), u.LiveBlocks))
		}
	}

	if len(gone) == 0 {
		return durable, nil
	}
	slices.Sort(gone)
	what := strings.Join(gone[:min(len(gone), 3)], ", ")
	if len(gone) > 3 {
		what += fmt.Sprintf(" and %d more files", len(gone)-3)
	}
	return durable, errors.Join(idx.Distrust(what), storage.PrepareDamagedIndex(idx))
}

// SearchSlice is how long Search works between two pauses.
const SearchSlice = 100 * time.Millisecond

// Search scans the segments to restore block locations that are missing or wrong in the index. The
// scan starts with the newest segments, because an index most often loses its latest changes. The
// caller must call Reindex afterwards.
func (rb *Rebuilder) Search(ctx context.Context, lost Lost, rest Rest) error {
	all := rb.storage.Volumes.Segments()
	slices.SortFunc(all, func(a, b segment.Info) int { return cmp.Compare(volume.NumberOf(b.ID), volume.NumberOf(a.ID)) })
	for _, seg := range all {
		f := segmentScanner{rebuilder: rb, ctx: ctx, lost: lost, rest: rest, began: time.Now()}
		err := rb.storage.Volumes.ScanFrom(seg.ID, 0, f.visit)
		if flushed := f.flush(); flushed != nil {
			return flushed
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil && !errors.Is(err, segment.ErrGone) {
			rb.storage.Options.Log.WarnContext(ctx, "cannot scan a segment to its end while repairing the block index", "error", err)
		}
	}
	return nil
}

// segmentScanner compares the records of one segment with the index, and corrects the index.
type segmentScanner struct {
	rebuilder *Rebuilder
	ctx       context.Context
	lost      Lost
	rest      Rest
	found     []relocation
	began     time.Time
}

// relocation is a correction to the index. The field Entry holds the block's real location. The
// field `was` holds the location in the index, or zero if the index does not know the block.
type relocation struct {
	segment.Entry
	was segment.Location
}

func (f *segmentScanner) visit(e segment.Entry) error {
	if index.IsRedo(e) {
		return f.visitRedo(e.Location)
	}
	return f.visitBlock(e, index.MayBeLost(e.Hash, f.lost.Key))
}

// visitRedo restores the blocks of a redo record that Open may not have replayed, because the index
// had lost the segment's usage.
func (f *segmentScanner) visitRedo(at segment.Location) error {
	if f.lost.RolledBack || !index.UsageMayBeLost(at.Segment, f.lost.Key) {
		return nil
	}

	redo, err := indexing.ReadRedo(at, f.rebuilder.storage.Volumes.Read)
	if fault.Is(err, fault.Corrupt) {
		return nil // torn, or punched out
	}
	for _, e := range redo.Blocks {
		err = errors.Join(err, f.visitBlock(e, true))
	}
	return err
}

func (f *segmentScanner) visitBlock(e segment.Entry, mayBeLost bool) error {
	// An earlier copy of the block may be torn. It must be in the index to be compared with this one.
	otherCopy := func(r relocation) bool { return r.Hash == e.Hash && r.Offset != e.Offset }
	if slices.ContainsFunc(f.found, otherCopy) {
		if err := f.flush(); err != nil {
			return err
		}
	}

	rb := f.rebuilder
	known, found, err := rb.storage.Find(e.Hash)
	if err != nil {
		return err
	}

	switch {
	case found && known.Location == e.Location:
		if f.lost.RolledBack && !rb.storage.Volumes.Whole(e.Location) {
			e.Segment = index.Nowhere
			f.found = append(f.found, relocation{e, known.Location})
		}
	case rb.storage.Volumes.Sync(e.Location) != nil: // the record of a running upload may be indexed only once it is durable
	case found:
		// The block has moved if the scanned record is readable and the record at the indexed location
		// is not.
		if !rb.storage.Readable(known.Location) && rb.storage.Readable(e.Location) {
			f.found = append(f.found, relocation{e, known.Location})
		}
	case !mayBeLost: // the entry was not lost, so the record is dead
	case rb.storage.Volumes.Whole(e.Location):
		f.found = append(f.found, relocation{Entry: e})
	default:
		// Hole punching has erased the record's data, usually because the block was dead. If the block
		// is still referenced, mark the block as lost, so that another copy replaces it.
		referred, err := rb.referred(e.Hash)
		if err != nil {
			return err
		}
		if referred {
			e.Segment = index.Nowhere
			f.found = append(f.found, relocation{Entry: e})
		}
	}

	if len(f.found) >= index.MaxChange/2 || time.Since(f.began) > SearchSlice {
		return f.flush()
	}
	return f.ctx.Err()
}

// referred reports whether any manifest references a block.
func (rb *Rebuilder) referred(h object.Hash) (is bool, err error) {
	err = rb.storage.Index.View(func(r kv.Reader) error {
		owners, err := index.OwnersOf(r, h, 1)
		is = len(owners) > 0
		return err
	})
	return is, err
}

// flush applies the pending index corrections, and then pauses.
func (f *segmentScanner) flush() error {
	found := f.found
	f.found = nil
	err := f.rebuilder.applyRelocations(f.ctx, found)
	if err == nil {
		err = f.rest(f.ctx, time.Since(f.began))
		f.began = time.Now()
	}
	return err
}

// applyRelocations writes corrections to the index.
func (rb *Rebuilder) applyRelocations(ctx context.Context, all []relocation) error {
	if len(all) == 0 {
		return nil
	}
	return rb.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
		for _, p := range all {
			if p.Segment == index.Nowhere {
				rb.inventory.SetGaps(true)
			}
			if p.was == (segment.Location{}) {
				err = index.RestoreLocation(tx, p.Entry)
			} else if _, err = index.Move(tx, p.was, p.Entry); err == nil {
				err = index.Expedite(tx, p.Hash, rb.storage.Now())
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// handleMissingFiles marks the blocks of missing segment files as missing. They keep their
// references, because other replicas may have lost them too.
func (rb *Rebuilder) handleMissingFiles(ctx context.Context, rest Rest) error {
	began := time.Now()
	for batch, err := range index.Select(rb.storage.Index, func(b index.Block) bool { return !rb.storage.Volumes.Has(b.Segment) }) {
		if err != nil {
			return err
		}

		moves := make([]relocation, len(batch))
		for i, b := range batch {
			moves[i] = relocation{b.Record(), b.Location}
			moves[i].Segment = index.Nowhere
		}

		if err := rb.applyRelocations(ctx, moves); err != nil {
			return err
		}
		rb.storage.Options.Log.LogAttrs(ctx, slog.LevelError, "blocks are missing because their segment files are gone", slog.Int("blocks", len(batch)))
		if err := rest(ctx, time.Since(began)); err != nil {
			return err
		}
		began = time.Now()
	}
	return nil
}
