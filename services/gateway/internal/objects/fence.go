package objects

import (
	"context"

	"hangar.example/hangar.git/internal/turnstile"
	"hangar.example/hangar.git/shared/domain/object"
)

// fence keeps writes out of a bucket that is being deleted, and tracks the writes in progress.
type fence struct {
	*settings
	writes *turnstile.Turnstile // those that make content visible
}

// admit asks, right before rows are written that make content visible, whether
// the bucket still takes any; leave must follow the write. A bucket is shut
// without losing a write: see Quiesce.
func (s *fence) admit(b object.BucketID) (leave func(), err error) {
	inside := s.writes.Enter()
	if err := s.cfg.Buckets.MayWrite(b); err != nil {
		inside.Leave()
		return nil, err
	}
	return inside.Leave, nil
}

// Quiesce returns once every write has ended that was admitted before: what
// MayWrite says from now on holds for all writes still to come.
func (s *fence) Quiesce(ctx context.Context) error { return s.writes.Quiesce(ctx) }
