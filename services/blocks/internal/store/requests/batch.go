package requests

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/blocks/internal/store/indexing"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/span"
)

// A batch is flushed when it reaches one of these limits. They bound the size of the commit, and the
// work that a crash can undo.
const (
	batchRecords = 256
	batchBytes   = 64 << 20
)

// batch stores many blocks with one sync per file and one commit, in the same order as Put. Until
// then the index does not know them, and their segments are busy. It is not safe for concurrent use.
type batch struct {
	writer  *Writer
	lane    segment.Lane
	records []indexing.Pending
	bytes   int64
}

func (b *batch) add(ctx context.Context, owner blockapi.Owner, block blockapi.Block) error {
	if slices.ContainsFunc(b.records, func(p indexing.Pending) bool { return p.Hash == block.Hash && p.Owner == owner }) {
		return nil
	}
	at, err := b.writer.append(ctx, block, volume.Placement{Version: owner.Version, Lane: b.lane})
	if err != nil {
		return err
	}
	b.records = append(b.records, indexing.NewPending(owner, block, at))
	b.bytes += at.StoredBytes
	if b.bytes < batchBytes && len(b.records) < batchRecords {
		return nil
	}
	return b.flush(ctx)
}

// flush empties the batch. After an error its blocks may be lost.
func (b *batch) flush(ctx context.Context) (err error) {
	w := b.writer
	records := b.records
	if len(records) == 0 {
		return nil
	}

	b.records, b.bytes = nil, 0
	_, syncing := span.Start(ctx, "segment.sync")
	redo := w.indexer.LogRedo(b.lane, records...)
	for i := 0; i < len(records) && err == nil; i++ {
		err = w.storage.Volumes.Sync(records[i].Location)
		if err != nil && w.storage.Volumes.Len() > 1 {
			err = w.relocate(ctx, &records[i], err)
		}
	}

	syncing.End(err)
	if err == nil { // one request's timeout must not discard the blocks of earlier requests
		err = w.indexer.IndexRecords(context.WithoutCancel(ctx), w.storage.Committer.Update, redo, records...)
	}

	for _, p := range records {
		w.storage.Volumes.Settle(p.Location)
	}
	return err
}

// relocate copies a record whose sync has failed to another directory. The page cache usually still
// has the data; otherwise the client must send it again.
func (w *Writer) relocate(ctx context.Context, p *indexing.Pending, cause error) error {
	buf := w.storage.Options.Buffers.Get(int(p.StoredBytes))
	defer w.storage.Options.Buffers.Put(buf)

	if err := w.storage.Volumes.Read(p.Location, buf); err != nil {
		return fault.New(fault.Unavailable, "a data directory has lost a new block: %v; %v", cause, err)
	}

	b := blockapi.Block{Hash: p.Hash, PlainBytes: p.PlainBytes, Encoding: p.Encoding, Data: buf}
	at, err := w.durably(ctx, b, volume.Placement{Version: p.Owner.Version}, w.storage.Volumes.Sync)
	if err != nil {
		return err
	}

	w.storage.Volumes.Settle(p.Location)
	p.Location = at
	return nil
}

// TakeFunc stores a verified block from another node, like Writer.Take.
type TakeFunc func(context.Context, blockapi.Owner, blockapi.Block) error

// TakeMany runs fill, which may call take concurrently. The blocks share
// syncs and commits, and are durable only when TakeMany returns nil.
func (w *Writer) TakeMany(ctx context.Context, fill func(take TakeFunc) error) error {
	var mu iolock.Mutex
	b := batch{writer: w}
	var failed error // a failed flush also loses the blocks of earlier calls
	err := fill(func(ctx context.Context, owner blockapi.Owner, block blockapi.Block) error {
		mu.Lock()
		defer mu.Unlock()
		if failed = cmp.Or(failed, w.storage.Writable()); failed == nil {
			failed = b.add(ctx, owner, block)
		}
		if failed == nil {
			w.storage.Counters.Repaired.Add(1)
		}
		return failed
	})
	return cmp.Or(b.flush(ctx), failed, err)
}
