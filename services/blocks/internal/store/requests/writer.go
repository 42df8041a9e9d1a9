package requests

import (
	"context"
	"errors"
	"slices"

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
	"hangar.example/hangar.git/shared/wire/span"
)

// Writer stores blocks and adds references to them, for clients and for resync. It syncs a record
// before it indexes the record.
type Writer struct {
	storage *storage.State
	fence   *bookkeeping.Fence
	reader  *Reader
	indexer *indexing.Indexer

	Inflow Inflow
}

// NewWriter returns the Writer of a store.
func NewWriter(st *storage.State, fence *bookkeeping.Fence, reader *Reader, indexer *indexing.Indexer) *Writer {
	return &Writer{storage: st, fence: fence, reader: reader, indexer: indexer}
}

// Put stores a block durably for an owner, or references an intact copy that is stored already.
func (w *Writer) Put(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	refer := func() (bool, error) {
		missing, err := w.refer(ctx, w.fence.Fenced(epoch), owner, []object.Hash{b.Hash})
		return len(missing) == 0, err
	}
	if done, err := w.deduplicate(ctx, epoch, owner, b, refer); done || err != nil {
		return err
	}
	return w.write(ctx, w.fence.Fenced(epoch), owner, b)
}

// deduplicate validates a put, and completes it with a reference if an intact copy is stored.
func (w *Writer) deduplicate(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block, refer func() (held bool, err error)) (done bool, err error) {
	if err := w.fence.Check(epoch); err != nil { // before the work
		w.storage.Counters.OldEpochs.Add(1)
		return false, err
	}
	if err := w.storage.Codec.Verify(b); err != nil {
		return false, err
	}
	if err := w.Inflow.admit(w.storage.Volumes, owner, b); err != nil {
		return false, err
	}
	if err := w.storage.Writable(); err != nil {
		return false, err
	}

	w.storage.Counters.Puts.Add(1)
	if intact, err := w.reader.isDuplicate(ctx, b.Hash); err != nil || !intact {
		return false, err
	}
	if held, err := refer(); err != nil || !held {
		return false, err
	}
	w.storage.Counters.Known.Add(1)
	return true, nil
}

// write stores a block, in place of any older copy.
func (w *Writer) write(ctx context.Context, commit bookkeeping.CommitFunc, owner blockapi.Owner, b blockapi.Block) error {
	var redo segment.Location
	at, err := w.durably(ctx, b, volume.Placement{Version: owner.Version}, func(at segment.Location) error {
		redo = w.indexer.LogRedo(0, indexing.NewPending(owner, b, at))
		return w.storage.Volumes.Sync(at)
	})
	if err != nil {
		return err
	}
	defer w.storage.Volumes.Settle(at)
	return w.indexer.IndexRecords(ctx, commit, redo, indexing.NewPending(owner, b, at))
}

// durably writes a block's record and makes it durable with sync. The caller settles it.
// Where a directory turns out not to sync, the next one is tried: what may lie
// in the first is remembered by nobody.
func (w *Writer) durably(ctx context.Context, b blockapi.Block, p volume.Placement, sync func(segment.Location) error) (segment.Location, error) {
	var failed error
	for range w.storage.Volumes.Len() {
		at, err := w.append(ctx, b, p)
		if err != nil && failed != nil {
			err = fault.Wrap(fault.KindOf(err), errors.Join(failed, err), "after a directory failed")
		}
		if err != nil {
			return segment.Location{}, err
		}

		_, syncing := span.Start(ctx, "segment.sync")
		err = sync(at)
		syncing.End(err)
		if err == nil {
			return at, nil
		}
		w.storage.Volumes.Settle(at)
		failed = err
	}
	return segment.Location{}, failed
}

// append writes a block's record, not yet durable. The caller settles it.
func (w *Writer) append(ctx context.Context, b blockapi.Block, p volume.Placement) (segment.Location, error) {
	_, writing := span.Start(ctx, "segment.append")
	at, err := w.storage.Volumes.Append(b, p)
	writing.Int("hangar.bytes", int64(len(b.Data)))
	writing.End(err)
	return at, err
}

// Reference adds an owner to blocks. It refuses blocks that are known to be missing, and reads the
// others only while the index is being rebuilt. A block in a vanished directory gets the owner, but is
// reported as missing too, so that it does not count toward the caller's quorum.
func (w *Writer) Reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	missing, err := w.reference(ctx, epoch, owner, hashes, w.storage.Options.Damaged())
	if err != nil {
		return nil, err
	}

	for _, h := range hashes {
		known, found, err := w.storage.Find(h)
		if err != nil {
			return nil, err
		}
		if found && w.storage.Volumes.FilesGone(known.Segment) && !slices.Contains(missing, h) {
			missing = append(missing, h)
		}
	}
	return missing, nil
}

// ReferenceIntact adds an owner to the blocks that are Intact, and returns the others.
func (w *Writer) ReferenceIntact(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return w.reference(ctx, epoch, owner, hashes, true)
}

// reference references blocks, and returns the ones that it could not. With verify, it references
// only Intact blocks.
func (w *Writer) reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash, verify bool) (missing []object.Hash, err error) {
	if err := w.fence.Check(epoch); err != nil {
		w.storage.Counters.OldEpochs.Add(1)
		return nil, err
	}
	if verify {
		if hashes, missing, err = w.reader.splitIntact(ctx, hashes); err != nil {
			return nil, err
		}
	}

	for some := range slices.Chunk(hashes, index.MaxChange) {
		part, err := w.refer(ctx, w.fence.Fenced(epoch), owner, some)
		if err != nil {
			return nil, err
		}
		missing = append(missing, part...)
	}
	return missing, nil
}

// refer references known blocks in one commit, and returns the unknown and missing ones.
func (w *Writer) refer(ctx context.Context, commit bookkeeping.CommitFunc, owner blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	err = commit(ctx, func(tx *kv.Tx) error {
		missing, err = index.Refer(tx, w.storage.Touch(owner), hashes)
		return err
	})
	return missing, err
}

// Refer makes owners refer to a block that is here: what other nodes have. No
// epoch fences it. It says no when there is no such block.
func (w *Writer) Refer(ctx context.Context, h object.Hash, owners []blockapi.Owner) (bool, error) {
	for _, o := range owners {
		missing, err := w.refer(ctx, w.storage.Committer.Update, o, []object.Hash{h})
		if err != nil || len(missing) > 0 {
			return false, err
		}
		w.storage.Counters.RepairedRefs.Add(1)
	}
	return true, nil
}

// Take stores a block that other nodes have, for an owner, and in place of a
// copy that cannot be read. No epoch fences it. The block was verified.
func (w *Writer) Take(ctx context.Context, owner blockapi.Owner, b blockapi.Block) error {
	if err := w.storage.Writable(); err != nil {
		return err
	}
	err := w.write(ctx, w.storage.Committer.Update, owner, b)
	if err == nil {
		w.storage.Counters.Repaired.Add(1)
	}
	return err
}

// TakeInReserve is Take for the last blocks of a layout change, which may use a part of the reserve.
func (w *Writer) TakeInReserve(ctx context.Context, owner blockapi.Owner, b blockapi.Block) error {
	at, err := w.durably(ctx, b, volume.Placement{Version: owner.Version, InReserve: true}, w.storage.Volumes.Sync)
	if err != nil {
		return err
	}
	defer w.storage.Volumes.Settle(at)
	return w.indexer.IndexRecords(ctx, w.storage.Committer.Update, indexing.NoRedo, indexing.NewPending(owner, b, at))
}

// RepairHeader rewrites a block that fails verification although its content matches its hash,
// because the header of its record is corrupt. It returns false if the content is bad too.
func (w *Writer) RepairHeader(ctx context.Context, owner blockapi.Owner, h object.Hash) (bool, error) {
	if b, _, err := w.reader.read(ctx, h, w.storage.Volumes.Read); err == nil {
		defer w.storage.Options.Buffers.Put(b.Data)
		if w.storage.Codec.Verify(b) == nil {
			return true, w.Take(ctx, owner, b)
		}
	}
	return false, nil
}
