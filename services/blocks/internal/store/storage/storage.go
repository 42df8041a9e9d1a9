// Package storage holds the state that all parts of a block store share: its options, the index,
// the segment files, the clock and the counters.
package storage

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// Index is the store that the index of the blocks lives in; *badgerkv.Store is one.
type Index interface {
	kv.Store
	// Verify reads all of it and checks what the disk gives back. It calls rest
	// between pieces of work. Errors: Corrupt; those of ctx and of rest.
	Verify(ctx context.Context, rest func(ctx context.Context, took time.Duration) error) error
	// Shrink frees the disk space that deleted entries still occupy.
	Shrink() error
	// Distrust has Options.Damaged report damage, until everything was looked at. what
	// says for people what is missing.
	Distrust(what string) error
}

// State is the state that all parts of a Store share: the index, the segment files and the clock.
// Its fields are not reassigned after the store is open.
type State struct {
	Options   Options
	Index     Index
	Buffer    *index.Buffer // a part of Index
	Committer *kv.Committer
	Volumes   *volume.Set
	Codec     *blockcodec.Codec
	Now       func() time.Duration
	Counters  Counters
}

// bufferedIndex is an Index whose reads and commits go through a Buffer.
type bufferedIndex struct {
	Index
	buffer *index.Buffer
}

// View implements kv.Store.
func (x bufferedIndex) View(read func(kv.Reader) error) error { return x.buffer.View(read) }

// Commit implements kv.Store.
func (x bufferedIndex) Commit(b *kv.Batch) error { return x.buffer.Commit(b) }

// New returns the state for an index, with the defaults of opts. The caller must call LoadClock
// and set Volumes.
func New(idx Index, opts Options) (*State, error) {
	opts = opts.withDefaults()
	codec, err := blockcodec.New(opts.Buffers, opts.Concurrency)
	if err != nil {
		return nil, err
	}
	buffer, err := index.NewBuffer(idx)
	if err != nil {
		return nil, err
	}

	idx = bufferedIndex{idx, buffer}
	committer := kv.NewCommitterFor(idx, index.MaxChangeBytes)
	return &State{Options: opts, Index: idx, Buffer: buffer, Committer: committer, Codec: codec, Now: opts.Clock}, nil
}

// Writable returns an error if the segment files or the index refuse writes.
func (s *State) Writable() error {
	if err := s.Volumes.Writable(); err != nil {
		return err
	}
	return s.Index.Writable()
}

// Touch returns the index change that records a use of an owner at the current time.
func (s *State) Touch(owner blockapi.Owner) index.Touch {
	return index.Touch{Owner: owner, Now: s.Now(), Coarse: min(s.Options.Grace/10, s.Options.Settled)}
}

// Find looks a block up in the index.
func (s *State) Find(h object.Hash) (b index.Block, found bool, err error) {
	err = s.Index.View(func(r kv.Reader) error {
		b, found, err = index.FindBlock(r, h)
		return err
	})
	return b, found, err
}

// LiesAt reports whether the index still says that a block is at a place, or
// cannot say.
func (s *State) LiesAt(h object.Hash, at segment.Location) bool {
	now, found, err := s.Find(h)
	return err != nil || found && now.Location == at
}

// Readable reads a record, and reports whether its data matches its checksum.
func (s *State) Readable(at segment.Location) bool {
	if !s.Volumes.Has(at.Segment) {
		return false
	}
	buf := s.Options.Buffers.Get(int(at.StoredBytes))
	defer s.Options.Buffers.Put(buf)
	return s.Volumes.Read(at, buf) == nil
}

// VisitMatching scans the whole index, and visits the matching blocks in hash order.
func (s *State) VisitMatching(match func(index.Block) bool, visit func(segment.Entry) error) error {
	for batch, err := range index.Select(s.Index, match) {
		for i := 0; err == nil && i < len(batch); i++ {
			err = visit(batch[i].Record())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Update runs a committer for changes before the store has one.
func Update(idx kv.Store, do func(*kv.Committer) error) error {
	c := kv.NewCommitterFor(idx, index.MaxChangeBytes)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	err := do(c)
	cancel()
	if ended := <-done; err == nil {
		err = ended
	}
	return err
}
