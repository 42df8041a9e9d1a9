package store

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/span"
)

// A batch is flushed when it reaches one of these limits. They bound the size of the commit, and the
// work that a crash can undo.
const (
	batchRecords = 256
	batchBytes   = 64 << 20
)

// pending is a record that is written, but not indexed yet.
type pending struct {
	segment.Entry
	owner blockapi.Owner
}

func newPending(owner blockapi.Owner, b blockapi.Block, at segment.Location) pending {
	return pending{segment.Entry{Location: at, Hash: b.Hash, Encoding: b.Encoding, PlainBytes: b.PlainBytes}, owner}
}

// batch stores many blocks with one sync per file and one commit, in the same order as Put. Until
// then the index does not know them, and their segments are busy. It is not safe for concurrent use.
type batch struct {
	writer  *Writer
	lane    segment.Lane
	records []pending
	bytes   int64
}

func (b *batch) add(ctx context.Context, owner blockapi.Owner, block blockapi.Block) error {
	if slices.ContainsFunc(b.records, func(p pending) bool { return p.Hash == block.Hash && p.owner == owner }) {
		return nil
	}
	at, err := b.writer.append(ctx, block, volume.Placement{Version: owner.Version, Lane: b.lane})
	if err != nil {
		return err
	}
	b.records = append(b.records, newPending(owner, block, at))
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
	redo := w.logRedo(b.lane, records...)
	for i := 0; i < len(records) && err == nil; i++ {
		err = w.log.Sync(records[i].Location)
		if err != nil && w.log.Len() > 1 {
			err = w.relocate(ctx, &records[i], err)
		}
	}

	syncing.End(err)
	if err == nil { // one request's timeout must not discard the blocks of earlier requests
		err = w.indexRecords(context.WithoutCancel(ctx), w.committer.Update, redo, records...)
	}

	for _, p := range records {
		w.log.Settle(p.Location)
	}
	return err
}

// relocate copies a record whose sync has failed to another directory. The page cache usually still
// has the data; otherwise the client must send it again.
func (w *Writer) relocate(ctx context.Context, p *pending, cause error) error {
	buf := w.opts.Buffers.Get(int(p.StoredBytes))
	defer w.opts.Buffers.Put(buf)

	if err := w.log.Read(p.Location, buf); err != nil {
		return fault.New(fault.Unavailable, "a data directory has lost a new block: %v; %v", cause, err)
	}

	b := blockapi.Block{Hash: p.Hash, PlainBytes: p.PlainBytes, Encoding: p.Encoding, Data: buf}
	at, err := w.durably(ctx, b, volume.Placement{Version: p.owner.Version}, w.log.Sync)
	if err != nil {
		return err
	}

	w.log.Settle(p.Location)
	p.Location = at
	return nil
}

// indexRecords adds durable records to the index in one commit. With a redo record, the commit needs
// no sync unless it replaces a copy, whose space may be freed at once.
func (w *Writer) indexRecords(ctx context.Context, commit commit, redo segment.Location, records ...pending) error {
	var replaced []index.Block
	err := commit(ctx, func(tx *kv.Tx) error {
		return tx.Replayable(func() (logged bool, err error) {
			replaced, err = w.putBlocks(tx, redo, records)
			return redo != noRedo && len(replaced) == 0 && w.wouldReplay(redo), err
		})
	})

	if slices.ContainsFunc(replaced, index.Block.Missing) {
		w.resync.wakeUp()
	}
	return err
}

// putBlocks indexes records, and returns the copies that they replace. The failed repair of a missing
// copy becomes due at once, which takes it off the list of errors.
func (w *Writer) putBlocks(tx *kv.Tx, redo segment.Location, records []pending) (replaced []index.Block, err error) {
	for _, p := range records {
		old, err := index.PutBlock(tx, w.touch(p.owner), p.Hash, index.Block{Location: p.Location, Encoding: p.Encoding, PlainBytes: p.PlainBytes})
		if err == nil && old.Missing() {
			err = index.Expedite(tx, p.Hash, w.now())
		}
		if err != nil {
			return nil, err
		}
		if old != (index.Block{}) && (old.Location != p.Location || old.Missing()) {
			replaced = append(replaced, old)
		}
	}

	if redo == noRedo {
		return replaced, nil
	}
	return replaced, index.MarkApplied(tx, redo)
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
		if failed = cmp.Or(failed, w.writable()); failed == nil {
			failed = b.add(ctx, owner, block)
		}
		if failed == nil {
			w.counters.Repaired.Add(1)
		}
		return failed
	})
	return cmp.Or(b.flush(ctx), failed, err)
}
