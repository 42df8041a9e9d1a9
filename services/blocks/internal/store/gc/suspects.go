package gc

import (
	"hash/maphash"
	"sync"

	"hangar.example/hangar.git/services/blocks/internal/index"
)

// suspects tracks why each owner in the Collector's queue is there. An owner can be queued several
// times, by sweeps and by a hint in either order. It counts as unexplained once, and only if no hint
// has named it. suspects is safe for concurrent use.
type suspects struct {
	seed maphash.Seed

	mu          sync.Mutex
	hasHint     map[uint64]bool // by hash of the owner id, to save memory; guarded by mu
	withoutHint int64           // guarded by mu
}

// add records a new entry of the queue.
func (s *suspects) add(id index.OwnerID, unexplained bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	key := maphash.Bytes(s.seed, id[:])
	hinted, known := s.hasHint[key]
	switch {
	case !known && unexplained:
		s.withoutHint++
	case known && !hinted && !unexplained:
		s.withoutHint--
	}

	if s.hasHint == nil {
		s.hasHint = map[uint64]bool{}
	}
	s.hasHint[key] = hinted || !unexplained
}

// remove forgets an owner that was dropped or found alive, and reports whether it was unexplained.
func (s *suspects) remove(id index.OwnerID) (unexplained bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	key := maphash.Bytes(s.seed, id[:])
	hinted, known := s.hasHint[key]
	unexplained = known && !hinted
	if unexplained {
		s.withoutHint--
	}

	delete(s.hasHint, key)
	if len(s.hasHint) == 0 {
		s.hasHint = nil // a map never shrinks
	}
	return unexplained
}

// status reports whether an owner is queued, and whether a hint has named it.
func (s *suspects) status(id index.OwnerID) (queued, hinted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	hinted, queued = s.hasHint[maphash.Bytes(s.seed, id[:])]
	return queued, hinted
}

// unexplained returns the number of queued owners that no hint has named.
func (s *suspects) unexplained() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.withoutHint
}
