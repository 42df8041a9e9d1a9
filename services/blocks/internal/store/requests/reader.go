// Package requests reads and writes the blocks of a store, for clients and for other nodes.
package requests

import (
	"context"
	"errors"
	"log/slog"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/span"
)

// Reader reads and verifies blocks. It marks a corrupt block in the index, and queues its repair.
type Reader struct {
	storage *storage.State
	resync  *bookkeeping.ResyncQueue
	pieces  pieceReader
}

var _ blockapi.Opener = (*Reader)(nil)

// NewReader returns the Reader of a store.
func NewReader(st *storage.State, resync *bookkeeping.ResyncQueue) *Reader {
	return &Reader{storage: st, resync: resync, pieces: newPieceReader(st)}
}

// Get reads a block as it is stored.
func (rd *Reader) Get(ctx context.Context, h object.Hash) (blockapi.Block, error) {
	rd.storage.Counters.Gets.Add(1)
	return rd.reading(ctx, h, rd.storage.Volumes.Read, nil)
}

// GetRange implements blockapi.RangeNode.
func (rd *Reader) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) (b blockapi.Block, partial bool, err error) {
	rd.storage.Counters.Gets.Add(1)
	if b, ok := rd.pieces.read(h, r); ok {
		return b, true, nil
	}

	b, err = rd.reading(ctx, h, rd.storage.Volumes.Read, func(b blockapi.Block, _ segment.Location) (err error) {
		b.Hashed = true // the read has verified the stored checksum
		rd.pieces.remember(b, r)
		partial, err = rd.storage.Codec.Trim(&b, r)
		return fault.Wrap(fault.Corrupt, err, "block %s", h)
	})
	if partial {
		b.Data = b.Data[:r.Length]
	}
	return b, partial, err
}

// Open implements blockapi.Opener.
func (rd *Reader) Open(ctx context.Context, h object.Hash) (_ blockapi.Stored, err error) {
	_, opening := span.Start(ctx, "segment.open")
	defer func() { opening.End(err) }()

	known, found, err := rd.storage.Find(h)
	if err == nil && !found {
		err = rd.unknown(h)
	}
	if err != nil {
		return blockapi.Stored{}, err
	}

	if known.Missing() { // only Get can tell whether it is intact again
		return blockapi.Stored{}, fault.New(fault.Corrupt, "block %s is marked as missing", h)
	}

	f, err := rd.storage.Volumes.Open(known.Location)
	if err != nil {
		return blockapi.Stored{}, err
	}

	rd.storage.Counters.Gets.Add(1)
	return blockapi.Stored{
		Block: blockapi.Block{Hash: h, PlainBytes: known.PlainBytes, Encoding: known.Encoding},
		File:  f, Offset: known.Offset, Bytes: known.StoredBytes, Checksum: known.Checksum,
	}, nil
}

// Verify reads a block from the disk, and holds everything that is known of it against its
// content: the index entry, the record's header, the hash. It returns the size as
// stored. What is wrong is counted and queued, to be replaced by the copy of
// another node. Errors: NotFound, Corrupt.
func (rd *Reader) Verify(ctx context.Context, h object.Hash) (storedBytes int64, err error) {
	return rd.verify(ctx, h, rd.storage.Volumes.ReadDirect)
}

// readFunc reads a record, through the page cache or past it.
type readFunc func(segment.Location, []byte) error

func (rd *Reader) verify(ctx context.Context, h object.Hash, read readFunc) (storedBytes int64, err error) {
	var verified segment.Location
	b, err := rd.reading(ctx, h, read, func(b blockapi.Block, at segment.Location) error {
		verified = at
		if err := rd.storage.Volumes.Check(segment.Entry{Location: at, Hash: h, Encoding: b.Encoding, PlainBytes: b.PlainBytes}); err != nil {
			return err
		}
		if err := rd.storage.Codec.Verify(b); err != nil {
			return fault.Wrap(fault.Corrupt, err, "block %s", h)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}

	storedBytes = int64(len(b.Data))
	rd.storage.Options.Buffers.Put(b.Data)
	return storedBytes, rd.recordVerified(ctx, h, verified)
}

// Check reads the copy of a block and holds it against its hash, and notes when
// it is not good: found is false when there is none, or no good one.
func (rd *Reader) Check(ctx context.Context, h object.Hash) (found bool, err error) {
	_, err = rd.Verify(ctx, h)
	switch {
	case fault.Is(err, fault.NotFound), fault.Is(err, fault.Corrupt):
		return false, nil
	}
	return err == nil, err
}

// reading reads a block that passes a check, nil for none.
func (rd *Reader) reading(ctx context.Context, h object.Hash, read readFunc, check func(blockapi.Block, segment.Location) error) (blockapi.Block, error) {
	// A compaction may move the block between the look-up and the read, but
	// hardly again and again.
	var at segment.Location
	for range 10 {
		if err := ctx.Err(); err != nil {
			return blockapi.Block{}, err
		}

		var b blockapi.Block
		var err error
		b, at, err = rd.read(ctx, h, read)
		if err == nil && check != nil {
			if err = check(b, at); err != nil {
				rd.storage.Options.Buffers.Put(b.Data)
				b = blockapi.Block{}
			}
		}
		if !errors.Is(err, segment.ErrGone) {
			if fault.Is(err, fault.Internal) && at != (segment.Location{}) {
				// The disk does not give it back: as bad as a wrong one.
				err = fault.Wrap(fault.Corrupt, err, "block %s cannot be read", h)
			}
			if fault.Is(err, fault.Corrupt) && !rd.storage.LiesAt(h, at) {
				continue // its place was given back to the disk while it was read
			}
			if fault.Is(err, fault.Corrupt) {
				rd.storage.Counters.CorruptReads.Add(1)
				rd.RecordUnreadable(ctx, h, at, err)
			}
			return b, err
		}
	}
	rd.RecordUnreadable(ctx, h, at, segment.ErrGone)
	return blockapi.Block{}, fault.New(fault.Corrupt, "block %s: its segment is missing", h)
}

// read looks for a block once, and says where.
func (rd *Reader) read(ctx context.Context, h object.Hash, read readFunc) (blockapi.Block, segment.Location, error) {
	_, look := span.Start(ctx, "badger.get")
	known, found, err := rd.storage.Find(h)
	look.End(err)
	if err != nil {
		return blockapi.Block{}, segment.Location{}, err
	}
	if !found {
		return blockapi.Block{}, segment.Location{}, rd.unknown(h)
	}

	buf := rd.storage.Options.Buffers.Get(int(known.StoredBytes))
	_, reading := span.Start(ctx, "segment.read")
	reading.Int("hangar.bytes", known.StoredBytes)
	err = read(known.Location, buf)
	reading.End(err)

	b := blockapi.Block{Hash: h, PlainBytes: known.PlainBytes, Encoding: known.Encoding, Data: buf}
	if err == nil && known.Missing() { // a scrub may have found a wrong hash behind a valid checksum
		err = fault.Wrap(fault.Corrupt, rd.storage.Codec.Verify(b), "a copy that is marked as missing")
	}
	if err != nil {
		rd.storage.Options.Buffers.Put(buf)
		return blockapi.Block{}, known.Location, err
	}
	return b, known.Location, nil
}

// unknown is the error for a block that the index does not know.
func (rd *Reader) unknown(h object.Hash) error {
	if rd.storage.Options.Damaged() {
		return fault.New(fault.Unavailable, "the index is being repaired, and block %s is not found yet", h)
	}
	return fault.New(fault.NotFound, "no block %s", h)
}

// RecordUnreadable marks the copy of a block at a location as missing, and queues its repair.
func (rd *Reader) RecordUnreadable(ctx context.Context, h object.Hash, at segment.Location, cause error) {
	ctx = context.WithoutCancel(ctx)
	known, _, err := rd.storage.Find(h)
	if !known.Missing() && !errors.Is(cause, segment.ErrGone) { // only once: the count of lost data reads it every second
		rd.storage.Options.Log.LogAttrs(ctx, slog.LevelError, "a stored block is corrupt", slog.String("block", h.String()), slog.Any("error", cause))
	}
	if err == nil && !known.Missing() {
		if dir, open := rd.storage.Volumes.PathOf(at.Segment); open && !errors.Is(cause, segment.ErrGone) {
			rd.storage.Options.Errors.ReadFailed(dir, cause)
		}
		err = rd.storage.Committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, index.Unreadable, true) })
	}
	if err == nil && (!known.Missing() || rd.resync.Wanted() < bookkeeping.MaxQueuedMissing) {
		err = rd.resync.QueueSuspects(ctx, h)
	}
	if err != nil {
		rd.storage.Options.Log.LogAttrs(ctx, slog.LevelWarn, "cannot record a corrupt block: the next read tries again", slog.Any("error", err))
	}
}

// recordVerified clears the defects of a copy that has just passed verification, for example after
// a transient I/O error.
func (rd *Reader) recordVerified(ctx context.Context, h object.Hash, at segment.Location) error {
	known, _, err := rd.storage.Find(h)
	if err != nil || !known.Missing() {
		return err
	}
	return rd.storage.Committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, known.Defects, false) })
}
