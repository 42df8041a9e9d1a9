package table

import (
	"context"
	"hash/maphash"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/register"
)

// Promises are kept in memory (register.Promises): a conditional write waits for
// one sync at each replica, not for two.
const (
	// promiseSpan is how far the limit is set ahead of the promise that needs it: so
	// often it is written, and so far ahead tags may be after a restart.
	promiseSpan = time.Second
	// promiseAhead is how far ahead of this node's clock a ballot may be for that. A
	// promise beyond it is written down with its row, so that one wrong clock does not
	// move the limit for all rows.
	promiseAhead = time.Minute
)

// loadPromises takes for given what may have been promised before.
func (t *Table) loadPromises(r kv.Reader) error {
	limit, err := get(r, record.PromiseKey(), record.DecodeNumber)
	if err == nil {
		t.promises = register.NewPromises(int64(limit))
	}
	return err
}

// number is that of a row among the promises.
func (t *Table) number(rk []byte) uint64 { return maphash.Bytes(t.seed, rk) }

// mayPromise sees to it, before a Prepare is run, that the limit is above its
// ballot.
func (t *Table) mayPromise(ctx context.Context, q *register.Request) error {
	if q.Kind != register.Prepare || t.promises.Covers(q.Ballot) || simtime.Until(time.UnixMicro(q.Ballot.Time)) > promiseAhead {
		return nil
	}
	t.extending.Lock()
	defer t.extending.Unlock()
	if t.promises.Covers(q.Ballot) {
		return nil
	}
	limit := q.Ballot.Time + promiseSpan.Microseconds()
	err := t.writer.Update(ctx, func(tx *kv.Tx) error {
		tx.Set(record.PromiseKey(), record.EncodeNumber(uint64(limit)))
		return nil
	})
	if err == nil {
		t.promises.Extend(limit)
	}
	return err
}
