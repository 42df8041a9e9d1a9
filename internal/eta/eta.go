// Package eta estimates the remaining time of a long job from its recent throughput.
package eta

import (
	"time"
)

// window is the shortest span over which throughput is averaged, once the job has run that long.
const window = time.Minute

// Estimator follows one job. The zero Estimator is ready for use, by one goroutine at a time.
type Estimator struct {
	// Throughput is measured from start to last. When next is one window old, it becomes the start.
	start, next, last sample
}

type sample struct {
	at   time.Time
	done int64
}

// Record notes the total amount of work done, in any unit. A smaller total starts a new measurement.
func (e *Estimator) Record(now time.Time, done int64) {
	e.last = sample{now, done}
	switch {
	case e.start.at.IsZero() || done < e.start.done:
		e.start = e.last
		e.next = e.last
	case now.Sub(e.next.at) >= window:
		e.start = e.next
		e.next = e.last
	}
}

// Left returns the time that the remaining amount of work will take. It is unknown during the first
// second, and without recent progress.
func (e *Estimator) Left(remaining int64) (left time.Duration, known bool) {
	took := e.last.at.Sub(e.start.at)
	done := e.last.done - e.start.done
	if took < time.Second || done <= 0 {
		return 0, false
	}

	const century = 100 * 365 * 24 * time.Hour // keeps the result within a Duration
	return time.Duration(min(float64(took)*float64(max(remaining, 0))/float64(done), float64(century))), true
}
