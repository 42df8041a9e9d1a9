package requests

import (
	"context"
	"maps"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// duplicates delays the references of running uploads to stored blocks, so that they share a commit.
// The blocks' other owners may be dead, so the Collector suspends the delay while it drops references.
// It is safe for concurrent use.
type duplicates struct {
	writer *Writer

	mu        sync.Mutex // guards the rest
	suspended int
	// A reference stays here until it is committed, so that suspend cannot overlook it.
	delayed map[blockapi.Owner]map[object.Hash]bool
}

// add references a verified block, now or at the next flush. It returns false if the block is gone.
func (d *duplicates) add(ctx context.Context, owner blockapi.Owner, h object.Hash) (held bool, err error) {
	d.mu.Lock()
	if d.delayed[owner] == nil {
		d.delayed[owner] = map[object.Hash]bool{}
	}
	d.delayed[owner][h] = true
	due := d.suspended > 0 || len(d.delayed[owner]) >= batchRecords
	d.mu.Unlock()

	if due {
		if err := d.flush(ctx, owner); err != nil {
			return false, err
		}
	}

	known, found, err := d.writer.storage.Find(h) // it may have been dropped since its verification
	return found && !known.Missing(), err
}

// flush commits an owner's delayed references. Stager.Commit reports those that fail.
func (d *duplicates) flush(ctx context.Context, owner blockapi.Owner) error {
	d.mu.Lock()
	hashes := slices.Collect(maps.Keys(d.delayed[owner]))
	d.mu.Unlock()
	if len(hashes) == 0 {
		return nil
	}

	_, err := d.writer.refer(context.WithoutCancel(ctx), d.writer.storage.Committer.Update, owner, hashes)

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, h := range hashes {
		delete(d.delayed[owner], h)
	}
	if len(d.delayed[owner]) == 0 {
		delete(d.delayed, owner)
	}
	return err
}

// suspend commits all delayed references, and delays no others while drop runs.
func (d *duplicates) suspend(ctx context.Context, drop func() error) error {
	d.mu.Lock()
	d.suspended++
	owners := slices.Collect(maps.Keys(d.delayed))
	d.mu.Unlock()

	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.suspended--
	}()

	for _, owner := range owners {
		if err := d.flush(ctx, owner); err != nil {
			return err
		}
	}
	return drop()
}
