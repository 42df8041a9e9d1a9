package store

import (
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// storage is the state that all parts of a Store share: the index, the segment files and the clock.
// Its fields are not reassigned after Open.
type storage struct {
	opts      Options
	index     Index
	buffer    *index.Buffer // a part of index
	committer *kv.Committer
	log       *volume.Set
	codec     *blockcodec.Codec
	now       func() time.Duration
	counters  Counters
	// sizesAtOpen has the lengths of the segment files that earlier processes wrote.
	sizesAtOpen map[segment.ID]int64
}

// writable returns an error if the segment files or the index refuse writes.
func (s *storage) writable() error {
	if err := s.log.Writable(); err != nil {
		return err
	}
	return s.index.Writable()
}

func (s *storage) touch(owner blockapi.Owner) index.Touch {
	return index.Touch{Owner: owner, Now: s.now(), Coarse: min(s.opts.Grace/10, s.opts.Settled)}
}

func (s *storage) find(h object.Hash) (b index.Block, found bool, err error) {
	err = s.index.View(func(r kv.Reader) error {
		b, found, err = index.FindBlock(r, h)
		return err
	})
	return b, found, err
}

// liesAt reports whether the index still says that a block is at a place, or
// cannot say.
func (s *storage) liesAt(h object.Hash, at segment.Location) bool {
	now, found, err := s.find(h)
	return err != nil || found && now.Location == at
}

// readable reads a record, and reports whether its data matches its checksum.
func (s *storage) readable(at segment.Location) bool {
	if !s.log.Has(at.Segment) {
		return false
	}
	buf := s.opts.Buffers.Get(int(at.StoredBytes))
	defer s.opts.Buffers.Put(buf)
	return s.log.Read(at, buf) == nil
}

// visitMatching scans the whole index, and visits the matching blocks in hash order.
func (s *storage) visitMatching(match func(index.Block) bool, visit func(segment.Entry) error) error {
	for batch, err := range index.Select(s.index, match) {
		for i := 0; err == nil && i < len(batch); i++ {
			err = visit(batch[i].Record())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
