package resync

import (
	"sync"
	"time"

	"hangar.example/hangar.git/internal/eta"
)

// idleGap is the pause in the queue's processing after which a new measurement starts.
const idleGap = 2 * time.Minute

// throughput measures how fast the resync queue is processed. It is safe for concurrent use.
type throughput struct {
	mu       sync.Mutex
	rate     eta.Estimator // guarded by mu
	recorded time.Time     // guarded by mu
}

// timeLeft estimates the time for the waiting entries, at most once per second.
func (p *throughput) timeLeft(now time.Time, done, waiting int64) (left time.Duration, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	switch gap := now.Sub(p.recorded); {
	case gap < time.Second:
		return 0, false
	case gap > idleGap:
		p.rate = eta.Estimator{}
	}
	p.recorded = now
	p.rate.Record(now, done)
	return p.rate.Left(waiting)
}

// recordSynced counts a processed queue entry, and updates the worker's estimate of the remaining
// time.
func (w *Worker) recordSynced(now time.Time) {
	waiting := w.Store.Resync.Wanted() - 1
	left, known := w.throughput.timeLeft(now, w.Synced.Add(1), waiting)
	if waiting <= 0 {
		w.work.Progress("")
	}
	if !known || waiting <= 0 {
		return
	}
	if w.Line != nil {
		left = w.Line.Left(left)
	}
	w.work.Progress("about %v left", left.Round(time.Second))
}
