package bookkeeping

import (
	"context"
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// CommitFunc makes a change durable.
type CommitFunc func(ctx context.Context, change func(*kv.Tx) error) error

// Fence refuses writes that were routed by an outdated ring.
type Fence struct {
	storage *storage.State

	newest atomic.Uint64 // the newest epoch that is durably adopted
}

// NewFence returns the Fence of a store.
func NewFence(st *storage.State) *Fence {
	return &Fence{storage: st}
}

// Load reads the adopted epoch from the index.
func (f *Fence) Load(r kv.Reader) error {
	epoch, err := index.Epoch(r)
	if err != nil {
		return err
	}
	f.raise(epoch)
	return nil
}

// Check refuses what is certainly too old. What it lets pass is decided by
// index.Admit in the change itself.
func (f *Fence) Check(epoch uint64) error {
	if now := f.newest.Load(); epoch < now {
		return fault.New(fault.OldEpoch, "epoch %d is older than %d", epoch, now)
	}
	return nil
}

func (f *Fence) raise(to uint64) {
	for now := f.newest.Load(); now < to && !f.newest.CompareAndSwap(now, to); now = f.newest.Load() {
	}
}

// Fenced commits changes that were asked for by the ring of epoch: the check
// and the change are one, so nothing of an older epoch becomes durable after a
// newer one was adopted.
func (f *Fence) Fenced(epoch uint64) CommitFunc {
	return func(ctx context.Context, change func(*kv.Tx) error) error {
		err := f.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			if _, err := index.Admit(tx, epoch); err != nil {
				return err
			}
			return change(tx)
		})
		switch {
		case err == nil:
			f.raise(epoch)
		case fault.Is(err, fault.OldEpoch):
			f.storage.Counters.OldEpochs.Add(1)
		}
		return err
	}
}

// Epoch returns the newest epoch that is durably adopted.
func (f *Fence) Epoch() uint64 { return f.newest.Load() }

// Adopt returns the newest epoch adopted once epoch, or a newer one, is so
// durably.
func (f *Fence) Adopt(ctx context.Context, epoch uint64) (uint64, error) {
	if f.Epoch() < epoch {
		err := f.Fenced(epoch)(ctx, func(*kv.Tx) error { return nil })
		if err != nil && !fault.Is(err, fault.OldEpoch) {
			return 0, err
		}
	}
	return f.Epoch(), nil
}
