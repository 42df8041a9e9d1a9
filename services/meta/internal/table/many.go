package table

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// HandleMany implements metaapi.Replica. What only reads is answered from one
// snapshot; the others share a commit, as far as it has room.
func (t *Table) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	replies := make([]metaapi.RowReply, len(rows))
	if err := t.enter(); err != nil {
		for i := range replies {
			replies[i].Err = err
		}
		return replies
	}
	defer t.leave()
	b := batch{t: t, rows: rows, replies: replies, held: make([]*record.Row, len(rows)), changes: make([]change, len(rows))}
	for i := range rows {
		b.begin(i)
	}
	b.read()
	b.write(ctx)
	for i := range rows {
		b.finish(ctx, i)
	}
	return replies
}

// batch is one HandleMany.
type batch struct {
	t       *Table
	rows    []metaapi.RowRequest
	replies []metaapi.RowReply
	// held are the rows whose bodies replies still lack, else nil.
	held    []*record.Row
	changes []change
	// reads and writes are the numbers of the requests that are to be run.
	reads, writes []int
}

// begin sees what is to be done for a request.
func (b *batch) begin(i int) {
	key, q := &b.rows[i].Key, &b.rows[i].Request
	r := &b.replies[i]
	if r.Err = checkRow(key, q); r.Err != nil {
		return
	}
	if fence, old := b.t.superseded(q.Epoch); old {
		r.Reply = register.Reply{Code: register.Old, Epoch: fence}
		return
	}
	b.changes[i] = change{key: *key, row: record.RowKey(*key), slice: record.Slice(key.Bucket, key.Key), q: *q}
	if q.Kind == register.Read && q.Epoch == b.t.adopted.Load() {
		b.reads = append(b.reads, i)
	} else {
		b.writes = append(b.writes, i)
	}
}

// read answers what only reads.
func (b *batch) read() {
	if len(b.reads) == 0 {
		return
	}
	err := b.t.store.View(func(r kv.Reader) error {
		for _, i := range b.reads {
			b.replies[i].Reply, b.held[i], b.replies[i].Err = b.t.read(r, b.changes[i])
		}
		return nil
	})
	for _, i := range b.reads {
		if err != nil {
			b.replies[i].Err = err
		}
	}
}

// write runs what may write.
func (b *batch) write(ctx context.Context) {
	ready := make([]int, 0, len(b.writes))
	var large []int
	var bodies []*change
	for _, i := range b.writes {
		if err := b.t.mayPromise(ctx, &b.changes[i].q); err != nil {
			b.replies[i].Err = err
			continue
		}
		apart, err := b.t.apart(ctx, &b.changes[i])
		switch {
		case err != nil:
			b.replies[i].Err = err
		case apart:
			large, bodies = append(large, i), append(bodies, &b.changes[i])
		default:
			ready = append(ready, i)
		}
	}
	if len(large) > 0 {
		settle, err := b.t.keepBodies(ctx, bodies...)
		defer settle()
		if err == nil {
			ready = append(ready, large...)
		} else {
			for _, i := range large {
				b.replies[i].Err = err
			}
		}
	}
	errs := b.t.commitMany(ctx, len(ready), func(n int, tx *ledger) (err error) {
		i := ready[n]
		b.replies[i].Reply, b.held[i], err = b.t.update(tx, b.changes[i])
		return err
	})
	for n, err := range errs {
		i := ready[n]
		switch {
		case err != nil:
			b.replies[i], b.held[i] = metaapi.RowReply{Err: err}, nil
		case b.replies[i].Code != register.Old:
			raise(&b.t.adopted, b.rows[i].Epoch)
		}
	}
}

// finish adds the body that a reply lacks. If a compaction has moved it, the
// request is handled again, as every one may be.
func (b *batch) finish(ctx context.Context, i int) {
	r, held := &b.replies[i], b.held[i]
	if r.Err != nil || held == nil {
		return
	}
	key := b.rows[i].Key
	r.Row.Value.Body, r.Err = b.t.bodies.Read(ctx, record.RowKey(key), held.Place, held.BodyBytes)
	if errors.Is(r.Err, segment.ErrGone) {
		r.Reply, r.Err = b.t.handleEntered(ctx, key, b.rows[i].Request)
	}
}
