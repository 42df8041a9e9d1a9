package backups

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	day = 24 * time.Hour
	// takeoverDelay is how long other runners wait for the preferred runner, or for a silent holder.
	takeoverDelay = time.Hour
	renewInterval = takeoverDelay / 6
	// jobTimeout is how long a request waits for an idle destination's runner. A request must not
	// surprise the operator much later, when another disk may be mounted.
	jobTimeout = time.Minute
	// jobRetention is how long the result of a request can be fetched.
	jobRetention = 10 * time.Minute
	maxJobs      = 8
)

// plan holds the rules by which the runners of a destination share its backups. They do no I/O.
type plan adminv2.BackupPlan

// reading is a time of the guarded clock. No schedule advances unless it is certain.
type reading struct {
	now     time.Time
	certain bool
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }

// watched reports whether the destination is configured or declared. p may be nil.
func (p *plan) watched() bool { return p != nil && (len(p.Runners) > 0 || p.DeclaredSeconds > 0) }

// register records a runner's settings. A changed schedule begins with a backup, like a new one.
func (p *plan) register(r adminv2.BackupRunner, t reading) {
	p.DeclaredSeconds = 0
	i := slices.IndexFunc(p.Runners, func(old adminv2.BackupRunner) bool { return old.Process == r.Process })
	if i < 0 {
		p.Runners = append(p.Runners, r)
	} else {
		if old := p.Runners[i]; old.EverySeconds != r.EverySeconds || old.At != r.At {
			p.Next = time.Time{}
		}
		p.Runners[i] = r
	}

	setByWrongClock := p.Next.After(t.now.Add(p.interval() + day))
	if t.certain && (p.Next.IsZero() || setByWrongClock) {
		p.Next = t.now
	}
}

// interval returns the longest interval among the runners.
func (p *plan) interval() (longest time.Duration) {
	for _, r := range p.Runners {
		longest = max(longest, seconds(r.EverySeconds))
	}
	return longest
}

// unregister removes a process that is no longer configured with the destination.
func (p *plan) unregister(process string, now time.Time) {
	p.Runners = slices.DeleteFunc(p.Runners, func(r adminv2.BackupRunner) bool { return r.Process == process })
	if p.Preferred == process {
		p.Preferred = ""
	}
	if p.Holder == process {
		p.release(now)
	}
}

// release ends the holder's claim. A job that it has not finished is queued again.
func (p *plan) release(now time.Time) {
	p.Holder = ""
	p.Renewed = time.Time{}
	for i := range p.Jobs {
		if j := &p.Jobs[i]; unfinished(*j) {
			j.State = adminv2.BackupJobQueued
			j.Updated = now
		}
	}
}

func unfinished(j adminv2.BackupJob) bool {
	return j.State == adminv2.BackupJobQueued || j.State == adminv2.BackupJobRunning
}

// expire applies the timeouts. A time far in the future was written by a wrong clock, and expires too.
func (p *plan) expire(now time.Time) {
	if p.Holder != "" && now.Sub(p.Renewed).Abs() >= takeoverDelay {
		p.release(p.Renewed.Add(takeoverDelay))
	}
	for i := range p.Jobs {
		if j := &p.Jobs[i]; p.Holder == "" && unfinished(*j) && now.Sub(j.Updated).Abs() > jobTimeout {
			j.State = adminv2.BackupJobExpired
		}
	}
	p.Jobs = slices.DeleteFunc(p.Jobs, func(j adminv2.BackupJob) bool {
		return !unfinished(j) && now.Sub(j.Updated).Abs() > jobRetention
	})
}

// enqueue adds a job, unless an equal request is waiting. Errors: Conflict.
func (p *plan) enqueue(job adminv2.BackupJob) (adminv2.BackupJob, error) {
	for _, j := range p.Jobs {
		if j.State == adminv2.BackupJobQueued && j.Request == job.Request {
			return j, nil
		}
	}

	if len(p.Jobs) >= maxJobs {
		if unfinished(p.Jobs[0]) {
			return job, fault.New(fault.Conflict, "too many backups to this destination were requested: wait for the running one")
		}
		p.Jobs = p.Jobs[1:]
	}
	p.Jobs = append(p.Jobs, job)
	return job, nil
}

// observe records the progress or the end of a process's run.
func (p *plan) observe(process string, a adminv2.BackupActivity, t reading) {
	if p.Holder == "" && (a.Running || a.Ended) { // the claim has expired, for example during a suspend
		p.Holder = process
	}
	if p.Holder != process {
		return
	}

	for i := range p.Jobs {
		if j := &p.Jobs[i]; j.State == adminv2.BackupJobRunning {
			j.BackupOutput = a.BackupOutput
			if a.Ended {
				j.State = adminv2.BackupJobEnded
				j.Updated = t.now
			}
		}
	}
	if a.Ended {
		p.reschedule(process, a, t)
	}

	if !a.Running {
		p.release(t.now)
	} else if t.now.Sub(p.Renewed).Abs() >= renewInterval {
		p.Renewed = t.now
	}
}

// reschedule sets the time of the next backup after a run. A requested backup leaves the schedule
// alone, unless it fails: then it is retried like a scheduled one.
func (p *plan) reschedule(process string, a adminv2.BackupActivity, t reading) {
	written := a.Error == ""
	due := !p.Next.After(t.now)
	p.Initialized = p.Initialized || written

	switch {
	case !t.certain:
	case written && due:
		p.Next = a.Next
		p.Preferred = process
	case !written && !due:
		p.Next = t.now
	}
}

// claim makes a runner the holder if it should begin a backup. The preferred runner goes first, because
// the destination may be a disk of its machine.
func (p *plan) claim(r adminv2.BackupRunner, paused bool, t reading) (order adminv2.BackupOrder, ok bool) {
	if p.Holder != "" {
		return order, false
	}
	hasTurn := func(since time.Time, delay time.Duration) bool {
		return p.Preferred == "" || p.Preferred == r.Process || t.now.Sub(since) >= delay
	}

	order = adminv2.BackupOrder{Location: r.Location, Time: t.now, Initialized: p.Initialized}
	i := slices.IndexFunc(p.Jobs, func(j adminv2.BackupJob) bool {
		if j.Request.Host != "" {
			return unfinished(j) && j.Request.Host == r.Host
		}
		return unfinished(j) && hasTurn(j.Updated, jobTimeout/2)
	})
	if i >= 0 {
		p.Jobs[i].State = adminv2.BackupJobRunning
		order.Request = new(p.Jobs[i].Request)
	} else if paused || !t.certain || p.Next.After(t.now) || !hasTurn(p.Next, takeoverDelay) {
		return order, false
	}

	p.Holder = r.Process
	p.Renewed = t.now
	return order, true
}
