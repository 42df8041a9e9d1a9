package work

import (
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
)

const (
	// maxFutile is how long all attempts of a job may fail, or leave its cursor unchanged.
	maxFutile = 6 * time.Hour
	// maxSilence is how long a run may report no progress.
	maxSilence = 2 * day
	// minProductive is how long an attempt must make progress to end a series of futile ones. A job
	// that always fails at the same item also makes a little progress each time.
	minProductive = time.Hour
)

// backlog describes the unfinished work of a job. Its times are compared on the monotonic clock, so
// neither downtime nor a change of the date makes a job late.
type backlog struct {
	// since is the first attempt after the last completed run, or zero.
	since time.Time
	// attempt is the start of the current run, or step of a Task. It is zero between them.
	attempt time.Time
	// firstFutile and lastFutile span the latest series of attempts that achieved nothing.
	firstFutile, lastFutile time.Time
}

// beginAttempt starts a run or step. Earlier processes have already spent the given time on the work.
func (j *job) beginAttempt(spent time.Duration) {
	j.update(func(s *JobStatus) {
		s.backlog.attempt = simtime.Now()
		if s.backlog.since.IsZero() {
			s.backlog.since = s.backlog.attempt.Add(-spent)
		}
	})
}

func (b *backlog) endAttempt(futile bool) {
	if !futile {
		*b = backlog{since: b.since}
		return
	}

	b.attempt = time.Time{}
	b.lastFutile = simtime.Now()
	if b.firstFutile.IsZero() {
		b.firstFutile = b.lastFutile
	}
}

// recordProgress ends a series of futile attempts if the current one has lasted long enough.
func (b *backlog) recordProgress(now time.Time) {
	if !b.attempt.IsZero() && now.Sub(b.attempt) >= minProductive {
		*b = backlog{since: b.since, attempt: b.attempt}
	}
}

func (j *job) clearBacklog() {
	j.update(func(s *JobStatus) { s.backlog = backlog{} })
}

// lateness says why a job is stuck or overdue, or returns "". The text is constant while the problem
// lasts, so that it is logged once.
func (s JobStatus) lateness(now time.Time) string {
	b := s.backlog
	if b.since.IsZero() {
		return ""
	}

	silent := now.Sub(s.LastProgress)
	pending := now.Sub(b.since)
	if s.Period < day {
		// A frequent job works off a queue, which may take weeks after a layout change.
		pending = min(pending, silent)
	}

	switch limit := 2*s.Period + day; {
	case b.lastFutile.Sub(b.firstFutile) >= maxFutile:
		return fmt.Sprintf("is stuck: all its attempts for %s have failed or made no progress", Interval(maxFutile))
	case !b.attempt.IsZero() && min(now.Sub(b.attempt), silent) >= maxSilence:
		return fmt.Sprintf("is stuck: it has reported no progress for %s", Interval(maxSilence))
	case s.Period > 0 && pending >= limit:
		return fmt.Sprintf("is overdue: it has not completed a run for %s", Interval(limit.Truncate(day)))
	}
	return ""
}

// lateJobs returns a health warning for each job that is stuck or overdue. It does not take the lock
// of a Task, which is held during writes to a disk that may hang.
func (s *Set) lateJobs() (warnings []string) {
	s.mu.Lock()
	jobs := slices.Clone(s.housekeeping)
	for _, w := range s.workers {
		jobs = append(jobs, w.job)
	}
	s.mu.Unlock()

	now := simtime.Now()
	for _, j := range jobs {
		status := j.snapshot()
		if reason := status.lateness(now); reason != "" {
			warnings = append(warnings, fmt.Sprintf("the job %s %s", status.Name, reason))
		}
	}

	slices.Sort(warnings)
	return slices.Compact(warnings)
}
