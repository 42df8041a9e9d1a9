package store

import (
	"context"
	"errors"
	"log/slog"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// An index entry does not prove that a block can be read. Every path that discards a good copy in
// favour of the stored one calls Intact first, and every defect that a read finds is recorded in the
// index until the block is rewritten, verified or deleted. docs/format/blocks.md lists the paths.

// Intact reads the stored copy of a block from the disk, and reports whether it can stand in for
// another copy. A copy in a failing or draining directory cannot.
func (rd *Reader) Intact(ctx context.Context, h object.Hash) (bool, error) {
	known, found, err := rd.find(h)
	if err != nil || !found || known.Missing() || !rd.log.Reliable(known.Segment) {
		return false, err
	}
	b, err := rd.reading(ctx, h, rd.log.ReadDirect, nil)
	if err == nil {
		rd.opts.Buffers.Put(b.Data)
	}
	if fault.Is(err, fault.Corrupt) || fault.Is(err, fault.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// isDuplicate reports whether an upload may rely on the stored copy of a block. Where a read does not
// prove that the disk has that copy, the upload replaces it.
func (rd *Reader) isDuplicate(ctx context.Context, h object.Hash) (bool, error) {
	known, found, err := rd.find(h)
	if err != nil || !found || rd.log.HasOwnCache(known.Segment) {
		return false, err
	}
	return rd.Intact(ctx, h)
}

// splitIntact separates the blocks that are Intact from the others.
func (rd *Reader) splitIntact(ctx context.Context, all []object.Hash) (intact, others []object.Hash, err error) {
	for _, h := range all {
		ok, err := rd.Intact(ctx, h)
		if err != nil {
			return nil, nil, err
		}
		if ok {
			intact = append(intact, h)
		} else {
			others = append(others, h)
		}
	}
	return intact, others, nil
}

// recordUnreadable marks the copy of a block at a location as missing, and queues its repair.
func (rd *Reader) recordUnreadable(ctx context.Context, h object.Hash, at segment.Location, cause error) {
	ctx = context.WithoutCancel(ctx)
	known, _, err := rd.find(h)
	if !known.Missing() && !errors.Is(cause, segment.ErrGone) { // only once: the count of lost data reads it every second
		rd.opts.Log.LogAttrs(ctx, slog.LevelError, "a stored block is corrupt", slog.String("block", h.String()), slog.Any("error", cause))
	}
	if err == nil && !known.Missing() {
		if dir, open := rd.log.PathOf(at.Segment); open && !errors.Is(cause, segment.ErrGone) {
			rd.opts.Errors.ReadFailed(dir, cause)
		}
		err = rd.committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, index.Unreadable, true) })
	}
	if err == nil && (!known.Missing() || rd.resync.Wanted() < maxQueuedMissing) {
		err = rd.resync.queueSuspects(ctx, h)
	}
	if err != nil {
		rd.opts.Log.LogAttrs(ctx, slog.LevelWarn, "cannot record a corrupt block: the next read tries again", slog.Any("error", err))
	}
}

// recordVerified clears the defects of a copy that has just passed verification, for example after
// a transient I/O error.
func (rd *Reader) recordVerified(ctx context.Context, h object.Hash, at segment.Location) error {
	known, _, err := rd.find(h)
	if err != nil || !known.Missing() {
		return err
	}
	return rd.committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, known.Defects, false) })
}
