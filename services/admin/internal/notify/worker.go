package notify

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
)

const (
	// ownerCheckInterval is the interval at which a process checks whether it is responsible for a
	// target, so that it can take over from another process.
	ownerCheckInterval = 5 * time.Second
	// minPoll and maxPoll bound the interval between polls of an outbox. The interval grows while no
	// events arrive.
	minPoll, maxPoll = 200 * time.Millisecond, 5 * time.Second
	// perEvent and maxBatchDelay determine the pause after an outbox poll that found events. See
	// batchDelay.
	perEvent, maxBatchDelay = 2 * time.Millisecond, 500 * time.Millisecond
	// firstPause and longestPause bound the backoff after a delivery pass in which the target
	// accepted no event.
	firstPause, longestPause = time.Second, time.Minute
	// drainDelay is how long a worker waits for late events after its route was removed from the
	// configuration.
	drainDelay = time.Second
	// removeTimeout bounds the removal of delivered entries, which continues during shutdown.
	removeTimeout = 10 * time.Second
)

// pollInterval returns the pause before the next poll, given the time of the last event.
func pollInterval(last time.Time) time.Duration {
	const share = 10
	return min(max(time.Since(last)/share, minPoll), maxPoll)
}

// batchDelay returns the pause after an outbox poll that found events. The pause lets events
// accumulate, because a large batch costs much less per event than a small batch. If the interval
// between events is shorter than the constant perEvent, the pauses grow to maxBatchDelay.
func batchDelay(found int) time.Duration {
	return min(time.Duration(found-1)*perEvent, maxBatchDelay)
}

// routeWorker delivers the events of one bucket or audit log to one target. The fields of a
// routeWorker belong to one goroutine, unless they are atomic or marked as guarded.
type routeWorker struct {
	s *Sender
	Route
	consumer outbox.Consumer
	place    events.Place
	// woken signals that new events may be pending. The channel's capacity is 1.
	woken chan struct{}
	// sorter is the dispatcher of the bucket's events, or nil for an audit log. The dispatcher sends
	// events on the channel `offers` unless the flag `unavailable` is set. The flag `unavailable`
	// means that the worker is busy, slow or not responsible for the target. The flag `queued` means
	// that the dispatcher has moved entries into the target's own outbox.
	sorter              *sorter
	offers              chan *offer
	unavailable, queued atomic.Bool
	// slowUntil is set when the target has missed a deadline. Until that time, the target receives
	// events only through its own outbox.
	slowUntil time.Time
	// storedName is the bucket name in the route's row. See storeRoute.
	storedName string

	// Guarded by s.mu: the number of pending events, the last delivery error, and the time at which
	// the failures began.
	waiting int64
	problem string
	since   time.Time
}

func (s *Sender) newRouteWorker(r Route) *routeWorker {
	consumer := outbox.Consumer{Queue: r.Queue(s.o.Rows), GapAfter: outbox.GapAfter}
	return &routeWorker{s: s, Route: r, consumer: consumer, woken: make(chan struct{}, 1), offers: make(chan *offer)}
}

// wanted reports whether the route is still configured: the bucket has a notification rule for the
// target, or the target receives the audit log.
func (c *routeWorker) wanted() bool {
	if _, ok := audit.LogAt(c.Bucket); ok {
		return slices.Contains(c.s.o.Audit, c.Target)
	}
	b := c.s.bucket(c.Bucket)
	if b == nil || b.State != catalog.BucketActive {
		return false
	}

	for _, n := range b.Notifications {
		if t, _, err := setting.ParseTarget(n.ARN); err == nil && t == c.Target {
			return true
		}
	}
	return false
}

func (c *routeWorker) run(ctx context.Context) {
	last, retry := time.Now(), patience.NewBackoff(firstPause, longestPause) // `last` is the time of the last event
	var asked time.Time                                                      // when o.Mine was last called
	for mine := false; ctx.Err() == nil; {
		if time.Since(asked) >= ownerCheckInterval {
			mine = c.s.o.Mine(ctx, c.Target)
			asked = time.Now()
		}

		if !mine || c.s.o.View().Cluster.BucketInStandby(c.Bucket) { // in standby, events stay queued
			c.unavailable.Store(true)
			c.setStatus(0, nil)
			if !c.wanted() && c.routeDeleted(ctx) && c.s.removeWorker(c) {
				return
			}
			patience.Doze(ctx, ownerCheckInterval, nil)
			continue
		}

		c.refreshPlace()
		c.storeRoute(ctx)
		wanted := c.wanted()
		if !wanted { // gateways see the configuration change slightly later, and queue events until then
			c.unavailable.Store(true)
			patience.Doze(ctx, drainDelay, nil)
			wanted = c.hasCommonEvents(ctx)
		}

		sent, err := c.pass(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case sent > 0:
			last = time.Now()
			retry.Reset()
			if err != nil {
				patience.Doze(ctx, firstPause, nil)
			} else if c.sorter != nil {
				c.await(ctx, batchDelay(sent), nil)
			}
		case err != nil:
			c.unavailable.Store(true)
			patience.Doze(ctx, retry.Next(), nil)
		case !wanted && c.deleteRoute(ctx) && c.s.removeWorker(c): // the events of all acknowledged writes were delivered
			return
		default:
			c.await(ctx, pollInterval(last), c.woken)
		}
	}
}

// await delivers the events that the dispatcher (sorter) offers, for the duration d or until the
// given channel receives a signal.
func (c *routeWorker) await(ctx context.Context, d time.Duration, woken <-chan struct{}) {
	c.unavailable.Store(time.Now().Before(c.slowUntil))
	over := time.NewTimer(d)
	defer over.Stop()

	for {
		select {
		case o := <-c.offers:
			c.accept(ctx, o)
			continue
		case <-over.C:
		case <-woken:
		case <-ctx.Done():
		}
		return
	}
}

// hasCommonEvents reports whether the bucket's shared outbox may have events for the target.
func (c *routeWorker) hasCommonEvents(ctx context.Context) bool {
	from := ""
	for {
		batch, err := c.consumer.Queue.Unsorted(ctx, from)
		if err != nil || len(batch.Entries) > 0 {
			return true
		}
		if from = batch.Next; from == "" {
			return false
		}
	}
}

// refreshPlace updates the bucket name and cluster details that messages contain. A deleted bucket
// keeps its last known name.
func (c *routeWorker) refreshPlace() {
	v := c.s.o.View()
	if l, ok := audit.LogAt(c.Bucket); ok {
		c.place.Bucket = string(l)
	} else if names := v.GlobalAliases(c.Bucket); len(names) > 0 {
		c.place.Bucket = names[0]
	} else if names := v.LocalAliases(c.Bucket); len(names) > 0 {
		c.place.Bucket = names[0].Name
	}
	c.place.Owner, c.place.Region, c.place.Keys = v.Cluster.ID, v.Cluster.Region, v.Seals()
}

// pass sends the pending events once. It returns the number of events that the target accepted, and
// an error that says why other events are still pending.
func (c *routeWorker) pass(ctx context.Context) (sent int, err error) {
	sent, _, err = c.consumer.Pass(ctx, c)
	waiting := int64(0) // counted only while the target fails
	if err != nil && ctx.Err() == nil {
		if n, err := c.consumer.Queue.Waiting(ctx); err == nil {
			waiting = n.Count
		}
	}
	c.setStatus(waiting, err)
	return sent, err
}

// Deliver implements outbox.Handler. It stops the pass if the target accepts nothing.
func (c *routeWorker) Deliver(ctx context.Context, entries []outbox.Entry) outbox.Outcome {
	c.unavailable.Store(true)
	d := c.delivery(new(events.Drafts))
	d.send(ctx, entries)
	if len(d.done) == 0 {
		return outbox.Outcome{Err: d.failed, Stop: d.resumeKey != "", Resume: d.resumeKey}
	}
	if err := c.remove(ctx, d.done); err != nil {
		return outbox.Outcome{Err: err, Stop: true, Resume: d.resumeKey}
	}
	return outbox.Outcome{Removed: len(d.done), Err: d.failed, Resume: d.resumeKey}
}

// remove deletes delivered entries from the outbox, even if ctx is cancelled.
func (c *routeWorker) remove(ctx context.Context, done []outbox.Entry) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTimeout)
	defer cancel()
	return c.consumer.Queue.Take(ctx, done)
}

// HandleGap implements outbox.Handler. Dropped events cannot be recovered, so HandleGap only
// reports the loss.
func (c *routeWorker) HandleGap(ctx context.Context, gap outbox.Gap) error {
	c.s.o.Log.ErrorContext(ctx, "events were dropped because the queue of a target overflowed: compare the target with the bucket",
		"target", c.Target.String(), "bucket", c.Bucket, "since", gap.Since)
	c.s.count(c.Target, func(n *Count) { n.Gaps++ })
	return nil
}

func (c *routeWorker) setStatus(waiting int64, failed error) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.waiting = waiting
	switch {
	case failed == nil:
		c.problem = ""
	case c.problem == "":
		c.since = time.Now()
		c.s.o.Log.Warn("events are queued for a target", "target", c.Target.String(), "bucket", c.Bucket, "error", failed)
		c.problem = failed.Error()
	default:
		c.problem = failed.Error()
	}
}
