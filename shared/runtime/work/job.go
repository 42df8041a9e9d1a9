package work

import (
	"errors"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/simtime"
)

// JobStatus is the record that every worker, task and housekeeping job has in common. It suffices
// to tell whether a job is overdue or stalled.
type JobStatus struct {
	Name string
	// Period is the regular time between runs; 0 if the job runs only on demand.
	Period time.Duration
	// Registered is when this process created the job.
	Registered time.Time
	// RunningSince is the start of the current run, or zero.
	RunningSince time.Time
	// LastProgress is when the job last finished a step, or else Registered.
	LastProgress time.Time
	// LastCompleted is the end of the last successful run, or zero. Only a Task keeps it across restarts.
	LastCompleted time.Time
	// Failures counts the consecutive failed runs, or the failed steps of a Task.
	Failures int

	backlog backlog
}

// job holds a JobStatus. It is safe for concurrent use.
type job struct {
	mu     sync.Mutex
	status JobStatus // guarded by mu
}

func newJob(name string) *job {
	now := simtime.Now()
	return &job{status: JobStatus{Name: name, Registered: now, LastProgress: now}}
}

func (j *job) update(change func(*JobStatus)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.status)
}

func (j *job) snapshot() JobStatus {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.status
}

func (j *job) recordProgress() {
	j.update(func(s *JobStatus) {
		s.LastProgress = simtime.Now()
		s.backlog.recordProgress(s.LastProgress)
	})
}

func (j *job) finishRun(err error) {
	j.update(func(s *JobStatus) {
		s.RunningSince = time.Time{}
		switch {
		case err == nil:
			s.LastProgress = simtime.Now()
			s.LastCompleted = s.LastProgress
			s.Failures = 0
			s.backlog = backlog{}
		case errors.Is(err, ErrNotDue) && s.Period == 0:
			s.backlog = backlog{} // a failed run on demand is not retried
		case errors.Is(err, ErrNotDue):
			s.backlog.attempt = time.Time{}
		default:
			s.Failures++
			s.backlog.endAttempt(true)
		}
	})
}

// register adds a housekeeping job to the Set, until the returned function is called.
func (s *Set) register(j *job) (unregister func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.housekeeping = append(s.housekeeping, j)

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.housekeeping = slices.DeleteFunc(s.housekeeping, func(other *job) bool { return other == j })
	}
}

// Jobs describes all workers, tasks and housekeeping jobs. Housekeeping jobs may share a name, as
// when one runs for each disk.
func (s *Set) Jobs() (all []JobStatus) {
	for _, w := range s.all() {
		all = append(all, w.jobStatus())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, j := range s.housekeeping {
		all = append(all, j.snapshot())
	}
	return all
}

func (w *Worker) jobStatus() JobStatus {
	s := w.job.snapshot()
	if t := w.opts.task; t != nil {
		s.Failures = int(w.results.inARow())
		t.describeRuns(&s)
	}
	return s
}

// describeRuns fills in the fields that a task stores.
func (t *Task) describeRuns(s *JobStatus) {
	t.mu.Lock()
	defer t.mu.Unlock()

	s.Period = time.Duration(t.interval)
	s.LastCompleted = t.kept.Ended
	if t.kept.Running {
		s.RunningSince = t.kept.Begun
	}
}
