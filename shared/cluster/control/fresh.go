package control

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
)

// minPollGap is the minimum time between two polls that Fresh triggers.
const minPollGap = 5 * time.Millisecond

// unreachableAfter is how long polls of the control stream must fail before Fresh returns an error
// without waiting. The period is long enough for a process to fail over from a hung NATS server,
// and for a new leader to be elected.
const unreachableAfter = 4 * time.Second

// pollResult is the result of the latest poll for the last revision of the control stream.
type pollResult struct {
	err   error
	since time.Time     // time of the first of the consecutive failures
	next  chan struct{} // closed when the next poll has finished
}

// Fresh returns once View shows every change that was complete before the call. Call Fresh before
// reporting that a record does not exist, because the mirror may lag behind the control stream.
// Concurrent callers share one request to the stream's leader. Once the control state has been
// unreachable for unreachableAfter, Fresh fails at once. Errors: Unavailable.
func (m *Mirror) Fresh(ctx context.Context) error {
	return m.awaitPoll(ctx, time.Now(), m.doubt)
}

// FreshAt is Fresh for the changes that were complete at the given time, such as the arrival of a
// request. Repeated calls for one time cost nothing. Its polls are not limited by minPollGap, so it is
// only for authenticated clients.
func (m *Mirror) FreshAt(ctx context.Context, at time.Time) error {
	// Only a poll with a later timestamp counts. On a coarse or simulated clock, polls would be
	// repeated without a pause until its next tick.
	if time.Since(at) == 0 {
		time.Sleep(time.Nanosecond)
	}
	return m.awaitPoll(ctx, at, m.pollNow)
}

// awaitPoll signals trigger until a poll that began after since has succeeded.
func (m *Mirror) awaitPoll(ctx context.Context, since time.Time, trigger chan struct{}) error {
	for {
		last := m.lastResult.Load()
		if m.Current().After(since) {
			return nil
		}
		if last.err != nil && time.Since(last.since) > unreachableAfter {
			return fault.Wrap(fault.Unavailable, last.err, "cannot check the control state for changes at the moment")
		}

		patience.Wake(trigger)
		select {
		case <-last.next:
		case <-ctx.Done():
			return fault.Wrap(fault.Unavailable, ctx.Err(), "timed out while checking the control state for changes")
		}
	}
}

// finishPoll publishes the result of a poll, and wakes the callers of Fresh.
func (m *Mirror) finishPoll(err error) {
	now := &pollResult{err: err, since: time.Now(), next: make(chan struct{})}
	if last := m.lastResult.Load(); last.err != nil {
		now.since = last.since
	}
	close(m.lastResult.Swap(now).next)
}

// waitPollGap sleeps for about minPollGap if less than minPollGap has passed since the previous
// poll. The argument is the time of the previous poll.
func waitPollGap(ctx context.Context, asked time.Time) error {
	if time.Since(asked) >= minPollGap {
		return nil
	}
	return patience.SleepAbout(ctx, minPollGap)
}
