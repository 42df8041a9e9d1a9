package metaapi

import (
	"context"
	"sync"
	"time"
)

// Stale allows the reads of a Scope to fall back to the reachable replicas while there is no
// quorum, for example in a site that has lost its uplink. Stale also records whether any read fell
// back. A stale read may return a value that was since replaced or deleted elsewhere. The result of
// a stale read is only for display to users: no decision and no write may depend on it. Stale is
// safe for concurrent use.
type Stale struct {
	mu      sync.Mutex
	since   time.Time // guarded by mu; zero if no read was stale
	partial bool      // guarded by mu
}

type staleKey struct{}

// StaleOf tells an implementation of Rows the Scope.Stale of a call, or nil if reads must not be stale.
func StaleOf(ctx context.Context) *Stale {
	s, _ := ctx.Value(staleKey{}).(*Stale)
	return s
}

// Note records a stale read, with the time at which the missing replicas became unreachable. The
// parameter `partial` is true if the read's result lacks partitions that only unreachable replicas
// hold.
func (s *Stale) Note(since time.Time, partial bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since.After(s.since) {
		s.since = since
	}
	s.partial = s.partial || partial
}

// Since returns when the missing replicas were last reachable, or zero if no read was stale. The
// result `partial` is true if a listing lacks partitions that only unreachable replicas hold.
func (s *Stale) Since() (since time.Time, partial bool) {
	if s == nil {
		return time.Time{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since, s.partial
}

type quorumKey struct{}

// NeedsQuorum tells an implementation of Rows whether Scope.Quorum applies to a call.
func NeedsQuorum(ctx context.Context) bool { return ctx.Value(quorumKey{}) == true }
