package store

import (
	"context"
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// commit makes a change durable.
type commit func(ctx context.Context, change func(*kv.Tx) error) error

// Fence refuses writes that were routed by an outdated ring.
type Fence struct {
	*storage

	newest atomic.Uint64 // the newest epoch that is durably adopted
}

func (f *Fence) load(r kv.Reader) error {
	epoch, err := index.Epoch(r)
	if err != nil {
		return err
	}
	f.raise(epoch)
	return nil
}

// check refuses what is certainly too old. What it lets pass is decided by
// index.Admit in the change itself.
func (f *Fence) check(epoch uint64) error {
	if now := f.newest.Load(); epoch < now {
		return fault.New(fault.OldEpoch, "epoch %d is older than %d", epoch, now)
	}
	return nil
}

func (f *Fence) raise(to uint64) {
	for now := f.newest.Load(); now < to && !f.newest.CompareAndSwap(now, to); now = f.newest.Load() {
	}
}

// fenced commits changes that were asked for by the ring of epoch: the check
// and the change are one, so nothing of an older epoch becomes durable after a
// newer one was adopted.
func (f *Fence) fenced(epoch uint64) commit {
	return func(ctx context.Context, change func(*kv.Tx) error) error {
		err := f.committer.Update(ctx, func(tx *kv.Tx) error {
			if _, err := index.Admit(tx, epoch); err != nil {
				return err
			}
			return change(tx)
		})
		switch {
		case err == nil:
			f.raise(epoch)
		case fault.Is(err, fault.OldEpoch):
			f.counters.OldEpochs.Add(1)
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
		err := f.fenced(epoch)(ctx, func(*kv.Tx) error { return nil })
		if err != nil && !fault.Is(err, fault.OldEpoch) {
			return 0, err
		}
	}
	return f.Epoch(), nil
}
