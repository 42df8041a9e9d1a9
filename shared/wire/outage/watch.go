package outage

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// pingAfter is how long a request must wait before the zones are pinged.
	pingAfter = 400 * time.Millisecond
	// keepPingingFor is how long pings to unreachable zones continue after the last request that
	// needed such a zone, so that the next request finds an up-to-date result.
	keepPingingFor = time.Minute
	// pingTimeout is how long a ping waits for its reply. Replies can be late on a saturated link.
	pingTimeout = 5 * time.Second
	// pingsPerZone is the number of randomly chosen nodes that are pinged in each zone.
	pingsPerZone = 2
)

// Options configure a Watch. All functions must be safe for concurrent use.
type Options struct {
	// Home is the name of the zone in which this process runs.
	Home string
	// Zone returns the zone of a node, or "" if the zone is unknown.
	Zone func(object.NodeID) string
	// Nodes returns the nodes that can be pinged.
	Nodes func() []object.NodeID
	// Ask pings a node, and returns nil if the node replies.
	Ask func(context.Context, object.NodeID) error
	// Heard, unless nil, returns for each node the time since the last traffic from the node's
	// machine, minus the usual delay. Recent traffic shows that a zone is reachable even if a
	// saturated link delays the ping replies.
	Heard func() map[object.NodeID]time.Duration
	// Unsettled, unless nil, reports whether the process is about to switch to another NATS server or
	// has just done so. During such a switch, other zones may not answer although the link works.
	Unsettled func() bool
	// ProbeUplink, unless nil, reports whether a server outside the local zone can be reached without
	// NATS. ProbeUplink is called when no other zone answers, to distinguish a network partition from
	// a NATS failover.
	ProbeUplink func(context.Context) bool
}

// Watch detects outages while requests are waiting. It is safe for concurrent use. A nil Watch
// detects no outages.
type Watch struct {
	o   Options
	now atomic.Pointer[Outage]

	mu         sync.Mutex
	known      silences         // guarded by mu
	waiting    map[*waiter]bool // guarded by mu
	lastWaiter time.Time        // when a request last waited or was refused; guarded by mu
	asking     bool             // another call of step is scheduled; guarded by mu
}

type waiter struct {
	lacks func(*Outage) bool
	end   context.CancelCauseFunc
	// observer is true for a waiter that only reports outages and refuses no request. Such a waiter
	// is also notified of outages that may merely be a NATS failover.
	observer bool
	// The flag `left` records that the wait has ended, because leave() can run just before the
	// waiter's timer calls enter(). Guarded by Watch.mu.
	left bool
}

// New returns a Watch, which sends no pings until a request waits.
func New(o Options) *Watch {
	return &Watch{o: o, known: silences{home: o.Home}, waiting: map[*waiter]bool{}}
}

// Now returns the currently known outage, or nil. The outage includes zones that have not been
// silent long enough for Check to refuse requests.
func (w *Watch) Now() *Outage {
	if w == nil {
		return nil
	}
	return w.now.Load()
}

// Check returns an Unavailable error that wraps the Outage if a confirmed outage prevents a request
// from being served. The callback reports whether a given outage prevents the request.
func (w *Watch) Check(lacks func(*Outage) bool) error {
	out := w.Now().confirmed()
	if out == nil || !lacks(out) {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastWaiter = time.Now()
	return unavailable(out)
}

// While returns a context that is cancelled as soon as Check would fail, with the error of Check as
// the cause. The caller must call the returned function when the wait is over.
func (w *Watch) While(ctx context.Context, lacks func(*Outage) bool) (_ context.Context, done func()) {
	if w == nil {
		return ctx, func() {}
	}
	ctx, end := context.WithCancelCause(ctx)
	if err := w.Check(lacks); err != nil {
		end(err)
		return ctx, func() {}
	}
	return ctx, w.wait(lacks, end)
}

// Explain calls f, which checks for changes that may have been made in any zone. If all other zones
// are unreachable, the result of f cannot be trusted, and Explain returns the outage as the error
// instead.
func (w *Watch) Explain(ctx context.Context, f func(context.Context) error) error {
	if w == nil {
		return f(ctx)
	}
	asking, end := context.WithCancelCause(ctx)
	done := w.wait(func(o *Outage) bool { return o.Alone }, end)
	defer done()
	err := f(asking)
	if out := w.Now().confirmed(); ctx.Err() == nil && out != nil && out.Alone {
		return unavailable(out)
	}
	return err
}

// Look pings all zones and returns the current outage, or nil, as soon as the result is known.
func (w *Watch) Look(ctx context.Context) *Outage {
	if w == nil {
		return nil
	}

	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	entry := &waiter{lacks: func(*Outage) bool { return true }, end: end, observer: true}
	began := time.Now()
	w.enter(entry)
	defer w.leave(entry)

	tick := time.NewTicker(Every / 10)
	defer tick.Stop()

	for time.Since(began) < 2*silenceLimit {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return w.Now()
		}
		if w.allSeenSince(began) {
			return nil
		}
	}
	return w.Now()
}

// allSeenSince reports whether a message has arrived from every zone since the given time.
func (w *Watch) allSeenSince(since time.Time) bool {
	zones := w.zones()
	w.mu.Lock()
	defer w.mu.Unlock()
	for zone := range zones {
		if w.known.zone(zone).heard.Before(since) {
			return false
		}
	}
	return true
}

// wait registers a waiting request once pingAfter has elapsed. If an outage occurs that the given
// predicate accepts, the given cancel function is called. The caller must call the returned
// function when the wait is over.
func (w *Watch) wait(lacks func(*Outage) bool, end context.CancelCauseFunc) (done func()) {
	entry := &waiter{lacks: lacks, end: end}
	timer := time.AfterFunc(pingAfter, func() { w.enter(entry) })
	return func() {
		if !timer.Stop() {
			w.leave(entry)
		}
		end(nil)
	}
}

func (w *Watch) enter(entry *waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if entry.left {
		return
	}
	w.waiting[entry] = true
	if !w.asking {
		w.asking = true
		go w.step()
	}
}

func (w *Watch) leave(entry *waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	entry.left = true
	delete(w.waiting, entry)
	w.lastWaiter = time.Now()
}

// step updates the outage, notifies the waiting requests, and pings the zones that have not
// answered. step reschedules itself while requests are waiting. During an outage, step continues
// for keepPingingFor after the last request has stopped waiting.
func (w *Watch) step() {
	zones := w.zones()
	heard := w.heard()
	unsettled := w.o.Unsettled != nil && w.o.Unsettled()

	w.mu.Lock()
	defer w.mu.Unlock()

	now := time.Now()
	w.known.unsettled = unsettled
	for zone, at := range heard {
		w.known.recordSeen(zone, at)
	}

	names := slices.Collect(maps.Keys(zones))
	ask, out := w.known.step(now, names)
	if out != nil {
		out.nodes = zones
	}

	w.now.Store(out)
	if len(w.waiting) == 0 && (out == nil || now.Sub(w.lastWaiter) > keepPingingFor) {
		w.asking = false
		w.now.Store(nil)
		w.known.stopPinging()
		return
	}

	w.notify(out)
	if w.o.ProbeUplink != nil && w.known.needsProbe(now, names) {
		go w.probe(now)
	}

	for _, zone := range ask {
		for _, i := range rand.Perm(len(zones[zone]))[:min(pingsPerZone, len(zones[zone]))] {
			go w.ask(zone, zones[zone][i])
		}
	}
	time.AfterFunc(Every, w.step)
}

// notify cancels the waiting requests that cannot succeed during the outage. The caller holds mu.
func (w *Watch) notify(out *Outage) {
	confirmed := out.confirmed()
	for entry := range w.waiting {
		known := confirmed
		if entry.observer {
			known = out
		}
		if known != nil && entry.lacks(known) {
			entry.end(unavailable(known))
		}
	}
}

// probe tests the uplink. On success, the given start time is recorded as a time at which the
// uplink worked.
func (w *Watch) probe(began time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	if !w.o.ProbeUplink(ctx) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if began.After(w.known.uplinkSeen) {
		w.known.uplinkSeen = began
	}
}

// zones returns the nodes that can be pinged, grouped by zone.
func (w *Watch) zones() map[string][]object.NodeID {
	zones := map[string][]object.NodeID{}
	for _, n := range w.o.Nodes() {
		if z := w.o.Zone(n); z != "" {
			zones[z] = append(zones[z], n)
		}
	}
	return zones
}

// heard returns the time of the last traffic from each zone, according to Options.Heard.
func (w *Watch) heard() map[string]time.Time {
	heard := map[string]time.Time{}
	now := time.Now()
	if w.o.Heard == nil {
		return heard
	}
	for n, ago := range w.o.Heard() {
		if zone, at := w.o.Zone(n), now.Add(-ago); zone != "" && at.After(heard[zone]) {
			heard[zone] = at
		}
	}
	return heard
}

func (w *Watch) ask(zone string, n object.NodeID) {
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	if w.o.Ask(ctx, n) != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.known.recordSeen(zone, time.Now())
}
