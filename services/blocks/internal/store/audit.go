package store

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Blocks lists up to limit blocks in the order of hashes that come after a hash,
// the zero hash: from the first.
func (s *Store) Blocks(after object.Hash, limit int) (hashes []object.Hash, err error) {
	err = s.index.View(func(r kv.Reader) error {
		hashes, err = index.BlocksAfter(r, after, limit)
		return err
	})
	return hashes, err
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
func (s *Store) NextLeaf(from blockapi.Leaf) (next blockapi.Leaf, found bool, err error) {
	err = s.index.View(func(r kv.Reader) error {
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
func (s *Store) Recount(ctx context.Context, leaf blockapi.Leaf, others bool) (was Recounted, err error) {
	for range recounts {
		var c index.Recount
		err := s.index.View(func(r kv.Reader) (err error) {
			c, err = index.CountAgain(r, leaf, others)
			return err
		})
		if err != nil || c.Right() {
			return was, err
		}
		done := false
		err = s.committer.Update(ctx, func(tx *kv.Tx) (err error) {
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
		if err := s.missed(ctx, slices.Concat(c.Placeless, c.Ownerless)); err != nil || !c.More {
			return was, err
		}
	}
	return was, fault.New(fault.Conflict, "leaf %x keeps changing", uint16(leaf))
}

// missed queues the blocks of references that were dropped.
func (s *Store) missed(ctx context.Context, dropped []index.Reference) error {
	if len(dropped) == 0 {
		return nil
	}
	blocks := make(map[object.Hash]bool)
	for _, ref := range dropped {
		blocks[ref.Hash] = true
	}
	s.opts.Log.LogAttrs(ctx, slog.LevelError, "the index has lost blocks or their owners: fetching them from other nodes",
		slog.Int("blocks", len(blocks)), slog.Int("references", len(dropped)))
	var want []index.Wanted
	for h := range blocks {
		want = append(want, index.Wanted{Hash: h})
	}
	err := s.Want(ctx, want)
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
func (s *Store) VerifyIndex(ctx context.Context, rest Rest) error { return s.index.Verify(ctx, rest) }

// RecountLive counts what lives in each segment, and corrects what was stored of
// it; blocks come and go meanwhile. It returns of how many segments that was
// wrong. rest is called between pieces of work. Errors: those of ctx and of rest.
func (s *Store) RecountLive(ctx context.Context, rest Rest) (wrong int, err error) {
	var live index.LiveCount
	began := time.Now()
	err = s.index.View(func(r kv.Reader) (err error) {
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
		if err := s.committer.Update(ctx, func(tx *kv.Tx) error { return index.Adjust(tx, a) }); err != nil {
			return 0, err
		}
		s.opts.Log.LogAttrs(ctx, slog.LevelError, "the live data of a segment was miscounted",
			slog.String("segment", fmt.Sprintf("%016x", uint64(a.Segment))), slog.Int64("bytes", a.Bytes), slog.Int64("blocks", a.Blocks))
	}
	return len(list), nil
}

// Unwant takes up to limit wanted blocks that come after a hash off the queue,
// and returns the last and how many they were.
func (s *Store) Unwant(ctx context.Context, after object.Hash, limit int) (last object.Hash, n int, err error) {
	var list []index.Wanted
	err = s.index.View(func(r kv.Reader) error {
		list, err = index.WantedAfter(r, after, false, limit)
		return err
	})
	for _, w := range list {
		if err == nil {
			err = s.Settle(ctx, w)
		}
		last = w.Hash
	}
	return last, len(list), err
}

// Found is what the index knows of a block.
type Found struct {
	Present     bool
	StoredBytes int64
	References  int64
	// Owners are some of those that refer to it.
	Owners []blockapi.Owner
}

// Describe says what is known of a block, with up to owners of its owners. A
// block that is known to be bad is not present.
func (s *Store) Describe(h object.Hash, owners int) (f Found, err error) {
	err = s.index.View(func(r kv.Reader) error {
		b, found, err := index.FindBlock(r, h)
		if err != nil || !found {
			return err
		}
		f.Present, f.StoredBytes, f.References = !b.Missing(), b.StoredBytes, int64(b.Refs)
		ids, err := index.OwnersOf(r, h, owners)
		if err != nil {
			return err
		}
		for _, id := range ids {
			o, known, err := index.FindOwner(r, id)
			if err != nil {
				return err
			}
			if known {
				f.Owners = append(f.Owners, o.Owner)
			}
		}
		return nil
	})
	return f, err
}
