package notify

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
)

const (
	// offerTimeout limits the time that a target has to accept its events from a page of the bucket's
	// shared outbox. Once the fastest target has finished, the other targets get as much time again
	// as the fastest target took, plus the constant `grace`. A target that takes longer receives its
	// events only through its own outbox for the duration slowFor.
	offerTimeout, grace, slowFor = 2 * time.Second, 200 * time.Millisecond, time.Minute
)

// sorter is the dispatcher of a bucket's events. It distributes the entries of the outbox that the
// bucket's targets share (the common outbox) to one worker per target, and runs as long as the
// bucket has a worker. All fields of a sorter except `workers` belong to one goroutine.
type sorter struct {
	s      *Sender
	common outbox.Common
	// woken signals that new events may be pending. The channel's capacity is 1.
	woken chan struct{}
	// workers holds the bucket's route workers by target name. Guarded by s.mu.
	workers map[string]*routeWorker
}

func (s *Sender) newSorter(b object.BucketID) *sorter {
	return &sorter{s: s, common: outbox.Common{Rows: s.o.Rows, Bucket: b}, woken: make(chan struct{}, 1), workers: map[string]*routeWorker{}}
}

func (r *sorter) run(ctx context.Context) {
	last, retry := time.Now(), patience.NewBackoff(firstPause, longestPause) // `last` is the time of the last event
	var asked time.Time                                                      // when o.Mine was last called
	for mine := false; ctx.Err() == nil && !r.stopIfUnused(); {
		if time.Since(asked) >= ownerCheckInterval {
			mine = r.s.o.Mine(ctx, r.targets()...)
			asked = time.Now()
		}
		if !mine {
			patience.Doze(ctx, ownerCheckInterval, nil)
			continue
		}

		switch sorted, err := r.pass(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			r.s.o.Log.WarnContext(ctx, "cannot distribute events to their targets; retrying", "bucket", r.common.Bucket, "error", err)
			patience.Doze(ctx, retry.Next(), nil)
		case sorted > 0:
			last = time.Now()
			retry.Reset()
			patience.Doze(ctx, batchDelay(sorted), nil)
		default:
			patience.Doze(ctx, pollInterval(last), r.woken)
		}
	}
}

// stopIfUnused unregisters the sorter and returns true if the bucket has no delivery workers left.
func (r *sorter) stopIfUnused() bool {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if len(r.workers) == 0 {
		delete(r.s.sorters, r.common.Bucket)
	}
	return len(r.workers) == 0
}

// targets returns the targets that may have entries in the bucket's shared outbox. Every process
// that is configured with one of these targets runs a dispatcher (sorter) for the bucket.
func (r *sorter) targets() (all []setting.Target) {
	if b := r.s.bucket(r.common.Bucket); b != nil {
		all = Targets(b)
	}
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	for _, c := range r.workers {
		all = append(all, c.Target)
	}
	return all
}

// pass distributes all entries of the bucket's shared outbox once, and returns the number of
// entries.
func (r *sorter) pass(ctx context.Context) (sorted int, err error) {
	from := ""
	for {
		r.s.mu.Lock()
		p := &page{workers: maps.Clone(r.workers), overdue: make(chan struct{}), sorted: make(chan struct{})}
		r.s.mu.Unlock()

		n, next, err := r.common.Sort(ctx, from, p.offer)
		close(p.sorted)
		for _, c := range p.workers {
			if c.queued.Swap(false) {
				patience.Wake(c.woken)
			}
		}

		sorted, from = sorted+n, next
		if err != nil || from == "" {
			return sorted, err
		}
	}
}

// page holds the state of one page of the bucket's shared outbox while the page's events are
// offered to their targets.
type page struct {
	workers map[string]*routeWorker
	drafts  events.Drafts
	// overdue is closed when the slower targets have run out of time. The first target to finish
	// starts the timer that closes overdue.
	first   sync.Once
	overdue chan struct{}
	// sorted is closed once the undelivered events have been moved to the targets' own outboxes.
	sorted chan struct{}
}

// offer implements outbox.Offer.
func (p *page) offer(ctx context.Context, reader string, entries []outbox.Entry) (left []outbox.Entry) {
	c := p.workers[reader]
	if c == nil {
		return entries
	}

	began := time.Now()
	left = entries
	if !c.unavailable.Load() {
		left = c.offer(ctx, p, entries)
	}
	if len(left) > 0 {
		c.queued.Store(true)
	} else {
		p.first.Do(func() { time.AfterFunc(time.Since(began)+grace, func() { close(p.overdue) }) })
	}
	return left
}

// offer is a request to one worker to deliver its target's events straight from a page of the
// bucket's shared outbox.
type offer struct {
	*delivery
	entries []outbox.Entry
	// sorted is the same channel as page.sorted. ended is closed when the delivery has finished.
	sorted, ended chan struct{}
}

// offer hands entries to the worker for delivery if the worker is idle, and returns the entries
// that the target has not accepted in time. It runs on a goroutine of the sorter.
func (c *routeWorker) offer(ctx context.Context, p *page, entries []outbox.Entry) (left []outbox.Entry) {
	o := &offer{delivery: c.delivery(&p.drafts), entries: entries, sorted: p.sorted, ended: make(chan struct{})}
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()

	select {
	case c.offers <- o:
	case <-p.overdue:
		return entries
	case <-ctx.Done():
		return entries
	}

	select {
	case <-o.ended:
		return o.withdraw()
	case <-p.overdue:
	case <-ctx.Done():
	}
	c.unavailable.Store(true) // until the worker is idle again
	return o.withdraw()
}

// withdraw stops the delivery from sending further messages, and returns the entries that the
// target has not accepted. Messages in flight are not cancelled.
func (o *offer) withdraw() (left []outbox.Entry) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.withdrawn = true
	if len(o.done) == len(o.entries) {
		return nil
	}
	taken := make(map[[2]string]bool, len(o.done))
	for _, e := range o.done {
		taken[[2]string{e.Key, e.Sub}] = true
	}
	return slices.DeleteFunc(slices.Clone(o.entries), func(e outbox.Entry) bool { return taken[[2]string{e.Key, e.Sub}] })
}

// accept delivers the entries that the dispatcher (sorter) has offered to the worker. Events that
// the target accepts after the dispatcher withdrew the offer have also been copied to the target's
// own outbox, so accept removes the copies.
func (c *routeWorker) accept(ctx context.Context, o *offer) {
	c.refreshPlace()
	if free, err := c.consumer.Queue.Free(ctx, o.entries); err == nil { // on error, the sorter moves all entries to the target's outbox
		o.send(ctx, free)
	}
	late := !o.active()
	close(o.ended)
	if !late {
		return
	}
	c.slowUntil = time.Now().Add(slowFor)
	<-o.sorted
	_ = c.remove(ctx, o.done) // on error, the target receives duplicates
}
