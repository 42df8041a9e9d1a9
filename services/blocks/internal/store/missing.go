package store

import (
	"context"
	"log/slog"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// An index entry does not prove that a block can be read. Every path that discards a good copy in
// favour of the stored one calls Intact first, and every defect that a read finds is recorded in the
// index until the block is rewritten, verified or deleted. docs/format/blocks.md lists the paths.

// Intact reads the stored copy of a block from the disk, and reports whether it can stand in for
// another copy. A copy in a failing or draining directory cannot.
func (s *Store) Intact(ctx context.Context, h object.Hash) (bool, error) {
	known, found, err := s.find(h)
	if err != nil || !found || known.Missing() || !s.log.Reliable(known.Segment) {
		return false, err
	}
	s.log.Evict(known.Location)
	b, err := s.reading(ctx, h, nil)
	if err == nil {
		s.opts.Buffers.Put(b.Data)
	}
	if fault.Is(err, fault.Corrupt) || fault.Is(err, fault.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// splitIntact separates the blocks that are Intact from the others.
func (s *Store) splitIntact(ctx context.Context, all []object.Hash) (intact, others []object.Hash, err error) {
	for _, h := range all {
		ok, err := s.Intact(ctx, h)
		if err != nil {
			return nil, nil, err
		}
		if ok {
			intact = append(intact, h)
		} else {
			others = append(others, h)
		}
	}
	return intact, others, nil
}

// readable reads a record, and reports whether its data matches its checksum.
func (s *Store) readable(at segment.Location) bool {
	if !s.log.Has(at.Segment) {
		return false
	}
	buf := s.opts.Buffers.Get(int(at.StoredBytes))
	defer s.opts.Buffers.Put(buf)
	return s.log.Read(at, buf) == nil
}

// Missing lists up to limit referenced blocks of which this node is known to have no intact copy,
// in hash order after the given hash. Other nodes may have them. An empty list reads no disk.
func (s *Store) Missing(after object.Hash, limit int) ([]object.Hash, error) {
	list := func(after object.Hash, limit int) (hashes []object.Hash, err error) {
		err = s.index.View(func(r kv.Reader) error {
			hashes, err = index.MissingAfter(r, after, limit)
			return err
		})
		return hashes, err
	}
	first, err := s.cached.firstMissing.Get(s.committer, func() ([]object.Hash, error) { return list(object.Hash{}, 1) })
	if err != nil || len(first) == 0 {
		return nil, err
	}
	return list(after, limit)
}

// maxQueuedMissing is the length of the resync queue at which QueueMissing stops. A lost disk may
// have held millions of blocks that no replica has, and they must not crowd out other repairs.
const maxQueuedMissing = 8000

// QueueMissing adds the missing blocks to the resync queue.
func (s *Store) QueueMissing(ctx context.Context) error {
	for after := (object.Hash{}); s.Wanted() < maxQueuedMissing; {
		hashes, err := s.Missing(after, index.MaxChange)
		if err != nil || len(hashes) == 0 {
			return err
		}
		if err := s.queueSuspects(ctx, hashes...); err != nil {
			return err
		}
		after = hashes[len(hashes)-1]
	}
	return nil
}

// queueSuspects has resync verify and replace blocks. It commits nothing for blocks that are
// queued already.
func (s *Store) queueSuspects(ctx context.Context, hashes ...object.Hash) error {
	var want []index.Wanted
	err := s.index.View(func(r kv.Reader) error {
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
	return s.Want(ctx, want)
}

// recordUnreadable marks the copy of a block at a location as missing, and queues its repair.
func (s *Store) recordUnreadable(ctx context.Context, h object.Hash, at segment.Location) {
	ctx = context.WithoutCancel(ctx)
	known, _, err := s.find(h)
	if err == nil && !known.Missing() {
		err = s.committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, index.Unreadable, true) })
	}
	if err == nil && (!known.Missing() || s.Wanted() < maxQueuedMissing) {
		err = s.queueSuspects(ctx, h)
	}
	if err != nil {
		s.opts.Log.LogAttrs(ctx, slog.LevelWarn, "cannot record a corrupt block: the next read tries again", slog.Any("error", err))
	}
}

// recordVerified clears the defects of a copy that has just passed verification, for example after
// a transient I/O error.
func (s *Store) recordVerified(ctx context.Context, h object.Hash, at segment.Location) error {
	known, _, err := s.find(h)
	if err != nil || !known.Missing() {
		return err
	}
	return s.committer.Update(ctx, func(tx *kv.Tx) error { return index.SetDefect(tx, h, at, known.Defects, false) })
}

// RepairHeader rewrites a block that fails verification although its content matches its hash,
// because the header of its record is corrupt. It returns false if the content is bad too.
func (s *Store) RepairHeader(ctx context.Context, owner blockapi.Owner, h object.Hash) (bool, error) {
	if b, _, err := s.read(ctx, h); err == nil {
		defer s.opts.Buffers.Put(b.Data)
		if s.codec.Verify(b) == nil {
			return true, s.Take(ctx, owner, b)
		}
	}
	return false, nil
}
