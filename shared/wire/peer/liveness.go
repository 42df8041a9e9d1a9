// Package peer tracks the nodes that a client talks to: whether they answer, how fast they answer,
// and how many hedged requests they may get. The clients of rows and blocks decide what follows from
// these observations. Each keeps its own, because a row and a block take different times.
package peer

import (
	"sync/atomic"
	"time"
)

// Liveness records the signs of life of one node. It is safe for concurrent use, and takes no lock.
// Callers that need a consistent view of several results must serialize their calls.
type Liveness struct {
	origin time.Time // precedes all instants

	asked    instant // the start of the current silence; unset if the node owes no answer
	answered instant
	heard    instant // the last answer or progress
	failed   instant
	gone     atomic.Bool
}

// instant is a time in nanoseconds since Liveness.origin, or 0 if it is unset.
type instant = atomic.Int64

func newLiveness() *Liveness { return &Liveness{origin: time.Now().Add(-time.Nanosecond)} }

func (l *Liveness) now() int64 { return int64(time.Since(l.origin)) }

func (l *Liveness) timeOf(at *instant) time.Time {
	offset := at.Load()
	if offset == 0 {
		return time.Time{}
	}
	return l.origin.Add(time.Duration(offset))
}

// RecordRequest records that a request was sent to the node.
func (l *Liveness) RecordRequest() {
	if l.asked.Load() == 0 {
		l.asked.CompareAndSwap(0, l.now())
	}
}

// RecordAnswer records that the node has answered a request.
func (l *Liveness) RecordAnswer() {
	now := l.now()
	l.asked.Store(0)
	l.answered.Store(now)
	l.heard.Store(now)
	l.gone.Store(false)
}

// RecordProgress records that the node has accepted bytes of a request, and still owes the answer.
func (l *Liveness) RecordProgress() {
	now := l.now()
	l.asked.Store(now)
	l.heard.Store(now)
	l.gone.Store(false)
}

// RecordGone records that nothing listens at the node's address.
func (l *Liveness) RecordGone() { l.gone.Store(true) }

// RecordFailure records that the node has failed a request, or was too late with its answer.
func (l *Liveness) RecordFailure() { l.failed.Store(l.now()) }

// ClearFailure forgets the last failure.
func (l *Liveness) ClearFailure() { l.failed.Store(0) }

// Gone reports whether the node was found gone, and has shown no sign of life since.
func (l *Liveness) Gone() bool { return l.gone.Load() }

// Silence returns how long the node has owed an answer without any progress, or 0 if it owes none.
func (l *Liveness) Silence() time.Duration {
	asked := l.asked.Load()
	if asked == 0 {
		return 0
	}
	return time.Duration(l.now() - asked)
}

// FailedWithin reports whether the node's last failure is less than d ago.
func (l *Liveness) FailedWithin(d time.Duration) bool {
	failed := l.failed.Load()
	return failed != 0 && time.Duration(l.now()-failed) < d
}

// LastAnswer returns when the node last answered, or the zero time.
func (l *Liveness) LastAnswer() time.Time { return l.timeOf(&l.answered) }

// LastHeard returns when the node last answered or accepted bytes, or the zero time.
func (l *Liveness) LastHeard() time.Time { return l.timeOf(&l.heard) }
