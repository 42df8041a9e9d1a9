package replicator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/replication"
)

// drainOutbox replicates pending changes. drainOutbox returns errIdle once there has been no work
// for the duration timing.linger.
func (s *session) drainOutbox(ctx context.Context) error {
	worked := time.Now()
	for {
		began := time.Now().UTC()
		copied, hadGap, err := s.consumer.Pass(ctx, s)
		if err != nil {
			return err
		}

		comparison, retry := s.due()
		s.withState(func(state *replication.State) {
			state.CaughtUp = began
			if !comparison && !state.Delivered.IsZero() && state.DeliveredRules == s.rulesDigest() {
				s.markDelivered(state, began)
			}
		})
		switch {
		case copied > 0 || hadGap:
			worked = time.Now()
		case !comparison && !retry && time.Since(worked) >= s.timing.linger:
			return cmp.Or(s.abortUnusedUploads(ctx), errIdle)
		}

		patience.Doze(ctx, s.timing.busy, nil)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Deliver implements outbox.Handler. Any error ends the replication session, and the next session
// resumes after the object that failed.
func (s *session) Deliver(ctx context.Context, entries []outbox.Entry) outbox.Outcome {
	var failed *job
	jobs, err := s.jobsOf(entries, true)
	if err == nil {
		err = s.probeTarget(ctx, s.maxProbeAge(jobs))
	}
	if err == nil {
		failed, err = s.runJobs(ctx, jobs, func(ctx context.Context, j *job) error { return s.consumer.Queue.Take(ctx, j.entries) })
	}

	switch {
	case failed != nil:
		return outbox.Outcome{Err: err, Stop: true, Resume: failed.key + "\x00"}
	case err != nil:
		return outbox.Outcome{Err: err, Stop: true, Resume: entries[0].Key}
	}
	return outbox.Outcome{Removed: len(entries)}
}

// maxProbeAge returns how old the last query of the target's capabilities (the probe) may be before
// jobs run. A change that was replicated from another store requires a fresh probe, because the
// change may be the first sign that the target has started to replicate to the local bucket. So does
// a deletion, which needs an erasure in that case.
func (s *session) maxProbeAge(jobs []*job) time.Duration {
	mayErase := s.mode == replication.Replicas && s.target.IsHangar()
	concerned := func(c replication.Change) bool { return c.Replica || mayErase && c.Erases() }
	if !s.mutual() && slices.ContainsFunc(jobs, func(j *job) bool { return slices.ContainsFunc(j.changes, concerned) }) {
		return s.timing.busy
	}
	return probeValidity
}

// jobsOf groups outbox entries into one job per object.
func (s *session) jobsOf(entries []outbox.Entry, fromOutbox bool) (jobs []*job, err error) {
	for i := range entries {
		e := &entries[i]
		if len(jobs) == 0 || jobs[len(jobs)-1].key != e.Key {
			jobs = append(jobs, &job{session: s, key: e.Key, fromOutbox: fromOutbox})
		}
		c, err := replication.Read(e)
		if err != nil {
			return nil, err
		}
		j := jobs[len(jobs)-1]
		j.entries = append(j.entries, *e)
		j.changes = append(j.changes, c)
	}
	return jobs, nil
}

// HandleGap implements outbox.Handler. HandleGap schedules a full comparison, which finds the
// changes that the outbox dropped, and saves the replication state before the record of the gap is
// cleared.
func (s *session) HandleGap(ctx context.Context, gap outbox.Gap) error {
	s.log.WarnContext(ctx, "the outbox of a replication target overflowed; comparing the buckets", "since", gap.Since)
	s.withState(func(state *replication.State) { state.Comparing, state.Delivered = s.newComparison(true), time.Time{} })
	return s.save(ctx)
}

// maxFailures is the number of consecutive objects that the target must reject again before a retry
// of failed changes gives up.
const maxFailures = 2 * maxJobs

// retry sends the changes that could not be replicated earlier, starting where the previous retry
// gave up.
func (s *session) retry(ctx context.Context) error {
	var from string
	var before int64
	s.withState(func(state *replication.State) { from, before = state.RetryFrom, s.refusals })
	queue := s.route.Refused()
	whole := from == ""
	failures := 0

	for more := true; more; more = from != "" && failures < maxFailures {
		batch, err := queue.Next(ctx, from)
		if err != nil {
			return err
		}

		jobs, err := s.jobsOf(batch.Entries, false)
		if err != nil {
			return err
		}

		for from = batch.Next; len(jobs) > 0 && failures < maxFailures; {
			some := jobs[:min(len(jobs), maxJobs)]
			if _, err := s.runJobs(ctx, some, func(ctx context.Context, j *job) error { return queue.Take(ctx, j.resolvedEntries()) }); err != nil {
				return err
			}
			jobs, failures = jobs[len(some):], failuresAfter(some, failures)
		}

		if len(jobs) > 0 {
			from = jobs[0].key
		}
	}

	s.withState(func(state *replication.State) {
		state.RetryFrom = from
		if whole && from == "" && s.refusals == before {
			state.Retry, state.Backoff = time.Time{}, 0
			return
		}
		state.Backoff = min(max(2*state.Backoff, s.timing.firstRetry), s.timing.longestRetry)
		state.Retry = time.Now().Add(state.Backoff).UTC()
	})
	return nil
}

// failuresAfter updates the count of consecutive jobs that the target rejected. Any successful
// write resets the count.
func failuresAfter(jobs []*job, failures int) int {
	for _, j := range jobs {
		if j.writes > 0 {
			failures = 0
		} else if j.rejected {
			failures++
		}
	}
	return failures
}
