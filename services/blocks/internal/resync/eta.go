package resync

import (
	"sync"
	"time"
)

// Throughput is measured over a period between throughputWindow and twice throughputWindow.
const throughputWindow = time.Minute

// throughput measures how fast the resync queue is processed. It is safe for concurrent use.
type throughput struct {
	mu          sync.Mutex
	from, later progressSample // guarded by mu
	reportedAt  time.Time      // guarded by mu
}

// progressSample records how many queue entries had been processed at a point in time.
type progressSample struct {
	at   time.Time
	done int64
}

// timePerEntry returns the average processing time per queue entry. The result is 0 if the average
// is unknown, or was already returned within the last second.
func (p *throughput) timePerEntry(now time.Time, done int64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.later.at) > 2*throughputWindow { // the worker was idle, so start over
		p.from, p.later = progressSample{now, done}, progressSample{now, done}
	}
	if now.Sub(p.later.at) >= throughputWindow {
		p.from, p.later = p.later, progressSample{now, done}
	}
	took, did := now.Sub(p.from.at), done-p.from.done
	if took < time.Second || did <= 0 || now.Sub(p.reportedAt) < time.Second {
		return 0
	}
	p.reportedAt = now
	return took / time.Duration(did)
}

// recordSynced counts a processed queue entry, and updates the worker's estimate of the remaining
// time.
func (w *Worker) recordSynced(now time.Time) {
	each := w.throughput.timePerEntry(now, w.Synced.Add(1))
	waiting := w.Store.Resync.Wanted() - 1
	if waiting <= 0 {
		w.work.Progress("")
	}
	if each == 0 || waiting <= 0 {
		return
	}
	left := time.Duration(waiting) * each
	if w.Line != nil {
		left = w.Line.Left(left)
	}
	w.work.Progress("about %v left", left.Round(time.Second))
}
