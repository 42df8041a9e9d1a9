package index

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
)

// maxBufferedBytes bounds the changes in a Buffer, and so the replay after a crash: about 200 uploads
// of one block, or 360 blocks of large uploads.
const maxBufferedBytes = 256 << 10

// Buffer is a kv.Store that keeps replayable batches in memory, where readers see them at once. It
// flushes them before it commits any other batch, so a crash loses only the latest commits, and only
// replayable ones.
type Buffer struct {
	kv.Store

	// ops has the buffered changes in key order, without deletions. A published slice never changes.
	ops atomic.Pointer[[]kv.Op]
	// flushes is incremented after ops was emptied, and before the next commit.
	flushes atomic.Uint64

	mu      iolock.Mutex // serializes commits, and guards the rest
	bytes   int
	durable map[segment.ID]Usage
}

// NewBuffer returns an empty Buffer. All later changes to blocks must go through it.
func NewBuffer(base kv.Store) (*Buffer, error) {
	b := &Buffer{Store: base}
	b.ops.Store(new([]kv.Op))
	err := base.View(func(r kv.Reader) (err error) {
		b.durable, err = Segments(r)
		return err
	})
	return b, err
}

// DurableUsage returns the usage of a segment without the buffered changes.
func (b *Buffer) DurableUsage(id segment.ID) Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.durable[id]
}

// errFlushed means that a snapshot may be newer than the changes that were to be laid over it.
var errFlushed = errors.New("the buffer was flushed")

// View implements kv.Store. It never waits for a commit.
func (b *Buffer) View(read func(kv.Reader) error) error {
	for {
		flushes := b.flushes.Load()
		ops := *b.ops.Load()
		if len(ops) == 0 {
			return b.Store.View(read)
		}

		err := b.Store.View(func(r kv.Reader) error {
			if b.flushes.Load() != flushes {
				return errFlushed
			}
			return read(overlay{r, ops})
		})
		if !errors.Is(err, errFlushed) {
			return err
		}
	}
}

// Commit implements kv.Store.
func (b *Buffer) Commit(batch *kv.Batch) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	fits := b.bytes+batch.Bytes() <= min(maxBufferedBytes, b.MaxBatchBytes())
	if batch.Replayable() && fits && !slices.ContainsFunc(batch.Ops(), func(op kv.Op) bool { return op.Delete }) {
		b.add(batch)
		return nil
	}

	if err := b.flush(); err != nil {
		return err
	}
	return b.commit(batch)
}

func (b *Buffer) add(batch *kv.Batch) {
	var added kv.Batch
	old := *b.ops.Load()
	ops := append(make([]kv.Op, 0, len(old)+len(batch.Ops())), old...)
	for _, op := range batch.Ops() {
		op = kv.Op{Key: bytes.Clone(op.Key), Value: bytes.Clone(op.Value)}
		if i, found := search(ops, op.Key); found {
			b.bytes += len(op.Value) - len(ops[i].Value)
			ops[i] = op
		} else {
			added.Add(op)
			ops = slices.Insert(ops, i, op)
		}
	}

	b.bytes += added.Bytes()
	b.ops.Store(&ops)
}

// Flush makes the buffered changes durable. No update may be running, because it may rely on
// DurableUsage.
func (b *Buffer) Flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.flush()
}

// flush is a commit of its own, so that readers can lay the changes over the snapshots before and
// after it.
func (b *Buffer) flush() error {
	if b.bytes == 0 {
		return nil
	}

	var batch kv.Batch
	for _, op := range *b.ops.Load() {
		batch.Add(op)
	}
	if err := b.commit(&batch); err != nil {
		return err
	}

	b.bytes = 0
	b.ops.Store(new([]kv.Op))
	b.flushes.Add(1)
	return nil
}

func (b *Buffer) commit(batch *kv.Batch) error {
	if err := b.Store.Commit(batch); err != nil {
		return err
	}

	for _, op := range batch.Ops() {
		if len(op.Key) != 9 || op.Key[0] != keySegment {
			continue
		}
		id := segment.ID(binary.BigEndian.Uint64(op.Key[1:]))
		delete(b.durable, id)
		if usage, err := decodeUsage(op.Value); err == nil { // a deletion has no value
			b.durable[id] = usage
		}
	}
	return nil
}
