package bookkeeping

import (
	"context"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ResyncQueue is the persistent queue of blocks to fetch from other nodes, or to verify. Package
// resync consumes it.
type ResyncQueue struct {
	storage   *storage.State
	inventory *Inventory

	// The numbers of all entries, of the failed ones, and of the lost blocks among them.
	count, failed, lost atomic.Int64
	// wake has a token when something may have become due.
	wake chan struct{}
	// missed has a token when others say that the node may lack blocks.
	missed         chan struct{}
	cachedNonEmpty kv.Seen[bool]
}

// NewResyncQueue returns the ResyncQueue of a store.
func NewResyncQueue(st *storage.State, inventory *Inventory) *ResyncQueue {
	return &ResyncQueue{storage: st, inventory: inventory, wake: make(chan struct{}, 1), missed: make(chan struct{}, 1)}
}

// Load counts the entries in the index.
func (q *ResyncQueue) Load(r kv.Reader) error {
	all, failed, lost, err := index.CountWanted(r)
	q.count.Store(all)
	q.failed.Store(failed)
	q.lost.Store(lost)
	return err
}

// Want queues blocks to be resynchronised at once; Due of the entries is
// ignored. Overloaded: the queue is full, and the rest was not queued.
func (q *ResyncQueue) Want(ctx context.Context, blocks []index.Wanted) error {
	return q.WantAt(ctx, blocks, q.storage.Now())
}

// WantAt is like Want, but queues the blocks for the given time.
func (q *ResyncQueue) WantAt(ctx context.Context, blocks []index.Wanted, due time.Duration) error {
	for len(blocks) > 0 {
		n := min(len(blocks), index.MaxChange)
		if q.count.Load()+int64(n) > q.storage.Options.WantedLimit {
			return fault.New(fault.Overloaded, "%d blocks wait to be resynchronised", q.count.Load())
		}
		added := 0
		err := q.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			added = 0
			for _, w := range blocks[:n] {
				w.Due = due
				is, err := index.Want(tx, w)
				if err != nil {
					return err
				}
				if is {
					added++
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		q.count.Add(int64(added))
		q.WakeUp()
		blocks = blocks[n:]
	}
	return nil
}

// WakeUp signals that an entry may have become due.
func (q *ResyncQueue) WakeUp() {
	patience.Wake(q.wake)
}

// RequestComparison signals that the node may have missed writes.
func (q *ResyncQueue) RequestComparison() {
	patience.Wake(q.missed)
}

// MissedSome has a token when others have said so since the last was taken.
func (q *ResyncQueue) MissedSome() <-chan struct{} { return q.missed }

// Wake has a token when a block may have become wanted.
func (q *ResyncQueue) Wake() <-chan struct{} { return q.wake }

// Wanted is how many blocks wait to be resynchronised.
func (q *ResyncQueue) Wanted() int64 { return q.count.Load() }

// Pending is Wanted without the blocks that no replica has, for which waiting does not help.
func (q *ResyncQueue) Pending() int64 { return max(0, q.count.Load()-q.lost.Load()) }

// Failed is how many of them could not be at the last try.
func (q *ResyncQueue) Failed() int64 { return q.failed.Load() }

// Due lists up to limit wanted blocks whose time has come, and how long it is
// until that of the next one: zero when there is none.
func (q *ResyncQueue) Due(limit int) (due []index.Wanted, wait time.Duration, err error) {
	if some, err := q.hasWanted(); err != nil || !some {
		return nil, 0, err
	}
	now := q.storage.Now()
	err = q.storage.Index.View(func(r kv.Reader) error {
		due, wait, err = index.WantedDue(r, now, limit)
		return err
	})
	if wait > 0 {
		wait = max(wait-now, time.Millisecond)
	}
	return due, wait, err
}

// hasWanted reports whether the resync queue holds any block, even one that is not due yet.
func (q *ResyncQueue) hasWanted() (some bool, err error) {
	return q.cachedNonEmpty.Get(q.storage.Committer, func() (bool, error) {
		err = q.storage.Index.View(func(r kv.Reader) error {
			due, wait, err := index.WantedDue(r, 0, 1)
			some = len(due) > 0 || wait > 0
			return err
		})
		return some, err
	})
}

// Settle takes a wanted block off the queue.
func (q *ResyncQueue) Settle(ctx context.Context, w index.Wanted) error {
	dropped := false
	err := q.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
		dropped, err = index.Settle(tx, w)
		return err
	})
	if err == nil && dropped {
		q.count.Add(-1)
		if w.Tries > 0 {
			q.failed.Add(-1)
		}
		if w.Lost {
			q.lost.Add(-1)
		}
	}
	return err
}

// Postpone notes that a try failed, to be repeated after a wait. See index.Wanted for lost.
func (q *ResyncQueue) Postpone(ctx context.Context, w index.Wanted, wait time.Duration, why error, lost bool) error {
	to, now := w, time.Now()
	to.Lost = lost
	to.Due, to.LastFailed, to.Error = q.storage.Now()+wait, now, why.Error()
	to.Tries++
	if to.Tries == 1 {
		to.FirstFailed = now
	}
	replaced := false
	err := q.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
		replaced, err = index.Postpone(tx, w, to)
		return err
	})
	if err != nil || !replaced {
		return err
	}

	if to.Tries == 1 {
		q.failed.Add(1)
	}
	switch {
	case to.Lost && !w.Lost:
		q.lost.Add(1)
	case w.Lost && !to.Lost:
		q.lost.Add(-1)
	}
	return nil
}

// Failing lists up to limit wanted blocks whose last try failed, after a hash.
func (q *ResyncQueue) Failing(after object.Hash, limit int) (list []index.Wanted, err error) {
	err = q.storage.Index.View(func(r kv.Reader) error {
		list, err = index.WantedAfter(r, after, true, limit)
		return err
	})
	return list, err
}

// Until is how long it is until w is tried again.
func (q *ResyncQueue) Until(w index.Wanted) time.Duration { return max(w.Due-q.storage.Now(), 0) }

// Retry makes wanted blocks due at once.
func (q *ResyncQueue) Retry(ctx context.Context, blocks []index.Wanted) error {
	for _, w := range blocks {
		to := w
		to.Due = q.storage.Now()
		err := q.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			_, err := index.Postpone(tx, w, to)
			return err
		})
		if err != nil {
			return err
		}
	}
	q.WakeUp()
	return nil
}

// Unwant takes up to limit wanted blocks that come after a hash off the queue,
// and returns the last and how many they were.
func (q *ResyncQueue) Unwant(ctx context.Context, after object.Hash, limit int) (last object.Hash, n int, err error) {
	var list []index.Wanted
	err = q.storage.Index.View(func(r kv.Reader) error {
		list, err = index.WantedAfter(r, after, false, limit)
		return err
	})
	for _, w := range list {
		if err == nil {
			err = q.Settle(ctx, w)
		}
		last = w.Hash
	}
	return last, len(list), err
}

// MaxQueuedMissing is the length of the resync queue at which QueueMissing stops. A lost disk may
// have held millions of blocks that no replica has, and they must not crowd out other repairs.
const MaxQueuedMissing = 8000

// QueueMissing adds the missing blocks to the resync queue.
func (q *ResyncQueue) QueueMissing(ctx context.Context) error {
	for after := (object.Hash{}); q.Wanted() < MaxQueuedMissing; {
		hashes, err := q.inventory.Missing(after, index.MaxChange)
		if err != nil || len(hashes) == 0 {
			return err
		}
		if err := q.QueueSuspects(ctx, hashes...); err != nil {
			return err
		}
		after = hashes[len(hashes)-1]
	}
	return nil
}

// QueueSuspects has resync verify and replace blocks. It commits nothing for blocks that are
// queued already.
func (q *ResyncQueue) QueueSuspects(ctx context.Context, hashes ...object.Hash) error {
	var want []index.Wanted
	err := q.storage.Index.View(func(r kv.Reader) error {
		for _, h := range hashes {
			w, _, err := index.FindWanted(r, h)
			if err != nil {
				return err
			}
			if !w.Suspect {
				want = append(want, index.Wanted{Hash: h, Suspect: true})
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return q.Want(ctx, want)
}

// ResyncFailed reports whether resync has failed to replace a missing block, or may never get to it
// because other failures fill the queue.
func (q *ResyncQueue) ResyncFailed(h object.Hash) (failed bool, err error) {
	err = q.storage.Index.View(func(r kv.Reader) error {
		w, _, err := index.FindWanted(r, h)
		failed = w.Tries > 0 || q.Failed() >= MaxQueuedMissing/2
		return err
	})
	return failed, err
}

// Untried reports whether any of the blocks is queued, and waits for its first attempt.
func (q *ResyncQueue) Untried(hashes []object.Hash) (untried bool, err error) {
	err = q.storage.Index.View(func(r kv.Reader) error {
		for _, h := range hashes {
			w, queued, err := index.FindWanted(r, h)
			if err != nil {
				return err
			}
			if queued && w.Tries == 0 {
				untried = true
				break
			}
		}
		return nil
	})
	return untried, err
}
