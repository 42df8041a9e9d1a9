// Package rebuild verifies the block index, corrects its derived data, and restores its lost
// entries.
package rebuild

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Auditor verifies the index, and corrects its derived data: digests, reference counts and the
// usage of segments.
type Auditor struct {
	storage *storage.State
	resync  *bookkeeping.ResyncQueue
}

// NewAuditor returns the Auditor of a store.
func NewAuditor(st *storage.State, resync *bookkeeping.ResyncQueue) *Auditor {
	return &Auditor{storage: st, resync: resync}
}

// Recounted says what a recount of a leaf corrected.
type Recounted struct {
	// Digest says that the digest was wrong; Blocks is how many blocks had a
	// wrong count of references.
	Digest bool
	Blocks int64
	// Dropped counts references to blocks that had no place here, and of owners
	// that nothing was known of. The blocks were queued: what other nodes have of
	// them comes back.
	Dropped int64
	// Listed counts references that the lists of their owners lacked.
	Listed int64
}

// NextLeaf is the first leaf from one on of which the index holds anything.
func (au *Auditor) NextLeaf(from blockapi.Leaf) (next blockapi.Leaf, found bool, err error) {
	err = au.storage.Index.View(func(r kv.Reader) error {
		next, found, err = index.NextLeaf(r, from)
		return err
	})
	return next, found, err
}

// recounts is how often a leaf is counted that changes meanwhile.
const recounts = 20

// Recount computes the digest of a leaf and its blocks' counts of references
// from the references, and corrects what differs; that is durable when it
// returns. others says that other nodes hold the leaf too: see index.CountAgain.
// Errors: Conflict when the leaf changes again and again.
func (au *Auditor) Recount(ctx context.Context, leaf blockapi.Leaf, others bool) (was Recounted, err error) {
	for range recounts {
		var c index.Recount
		err := au.storage.Index.View(func(r kv.Reader) (err error) {
			c, err = index.CountAgain(r, leaf, others)
			return err
		})
		if err != nil || c.Right() {
			return was, err
		}
		done := false
		err = au.storage.Committer.Update(ctx, func(tx *kv.Tx) (err error) {
			done, err = index.Correct(tx, c)
			return err
		})
		if err != nil {
			return was, err
		}
		if !done {
			continue
		}
		was.Digest = was.Digest || c.Stored != c.Counted
		was.Blocks += int64(len(c.Wrong))
		was.Dropped += int64(len(c.Placeless) + len(c.Ownerless))
		was.Listed += int64(len(c.Unlisted))
		if err := au.missed(ctx, slices.Concat(c.Placeless, c.Ownerless)); err != nil || !c.More {
			return was, err
		}
	}
	return was, fault.New(fault.Conflict, "leaf %x keeps changing", uint16(leaf))
}

// missed queues the blocks of references that were dropped.
func (au *Auditor) missed(ctx context.Context, dropped []index.Reference) error {
	if len(dropped) == 0 {
		return nil
	}
	blocks := make(map[object.Hash]bool)
	for _, ref := range dropped {
		blocks[ref.Hash] = true
	}
	au.storage.Options.Log.LogAttrs(ctx, slog.LevelError, "the index has lost blocks or their owners: fetching them from other nodes",
		slog.Int("blocks", len(blocks)), slog.Int("references", len(dropped)))
	var want []index.Wanted
	for h := range blocks {
		want = append(want, index.Wanted{Hash: h})
	}
	err := au.resync.Want(ctx, want)
	if fault.Is(err, fault.Overloaded) {
		return nil // the comparison of digests finds them
	}
	return err
}

// Rest waits after work that took so long, to let requests go first. Its error
// ends the work.
type Rest func(ctx context.Context, took time.Duration) error

// VerifyIndex reads the whole index and checks what the disk gives back. Errors:
// Corrupt; those of ctx and of rest.
func (au *Auditor) VerifyIndex(ctx context.Context, rest Rest) error {
	return au.storage.Index.Verify(ctx, rest)
}

// RecountLive counts what lives in each segment, and corrects what was stored of
// it; blocks come and go meanwhile. It returns of how many segments that was
// wrong. rest is called between pieces of work. Errors: those of ctx and of rest.
func (au *Auditor) RecountLive(ctx context.Context, rest Rest) (wrong int, err error) {
	var live index.LiveCount
	began := time.Now()
	err = au.storage.Index.View(func(r kv.Reader) (err error) {
		live, err = index.CountLive(r, func() error {
			err := rest(ctx, time.Since(began))
			began = time.Now()
			return err
		})
		return err
	})
	if err != nil {
		return 0, err
	}
	list := live.Adjustments()
	for _, a := range list {
		if err := au.storage.Committer.Update(ctx, func(tx *kv.Tx) error { return index.Adjust(tx, a) }); err != nil {
			return 0, err
		}
		au.storage.Options.Log.LogAttrs(ctx, slog.LevelError, "the live data of a segment was miscounted",
			slog.String("segment", fmt.Sprintf("%016x", uint64(a.Segment))), slog.Int64("bytes", a.Bytes), slog.Int64("blocks", a.Blocks))
	}
	return len(list), nil
}
