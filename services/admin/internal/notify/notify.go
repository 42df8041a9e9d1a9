// Package notify sends bucket event notifications and audit log entries to webhooks and message
// brokers. The package stores nothing locally: undelivered events stay in an outbox on the metadata
// nodes (package outbox), so another process can take over if the sending process stops.
package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Options are the dependencies of a Sender. All except Audit are required.
type Options struct {
	Rows metaapi.Rows
	// View returns the current control state. Updated returns a channel that is closed at the next
	// change of that state.
	View    func() *control.View
	Updated func() <-chan struct{}
	// Mine reports whether this process is responsible for sending to a target. Only one process
	// should be responsible, or the target receives duplicates. Given several targets, Mine selects
	// one process among all processes that are configured with any of the targets.
	Mine    func(context.Context, ...setting.Target) bool
	Targets map[setting.Target]target.Target
	// Audit lists the targets that receive the audit log. It may be empty.
	Audit []setting.Target
	Log   *slog.Logger
}

// Sender delivers pending events and audit entries to their targets. It is safe for concurrent use.
type Sender struct {
	o Options
	// bucket looks up a bucket in the control state. It returns nil if the bucket does not exist.
	bucket func(object.BucketID) *catalog.Bucket

	mu      sync.Mutex
	routes  map[Route]*routeWorker      // guarded by mu
	sorters map[object.BucketID]*sorter // guarded by mu
	counts  map[setting.Target]Count
}

// Count holds the delivery statistics of a target since the process started.
type Count struct {
	// Sent counts accepted events, and Failed counts failed attempts. Waiting is the number of
	// pending events at the last poll, and is measured only while deliveries fail.
	Sent, Failed, Waiting int64
	// Gaps counts how often events were dropped because the outbox was full.
	Gaps int64
}

// New returns a Sender.
func New(o Options) *Sender {
	for name, t := range o.Targets {
		target.SetLog(t, o.Log.With("target", name.String()))
	}
	bucket := func(id object.BucketID) *catalog.Bucket { return o.View().Bucket(id) }
	return &Sender{o: o, bucket: bucket, routes: map[Route]*routeWorker{}, sorters: map[object.BucketID]*sorter{}, counts: map[setting.Target]Count{}}
}

// Run delivers events until ctx is cancelled. While no bucket has notifications, Run only watches
// the control state for changes.
func (s *Sender) Run(ctx context.Context) error {
	var working sync.WaitGroup
	defer working.Wait()

	working.Go(func() { s.resume(ctx, &working) })
	for ctx.Err() == nil {
		updated := s.o.Updated()
		began := time.Now()
		for _, r := range s.wanted() {
			s.start(ctx, &working, r)
		}

		// Scanning many buckets is slow, so limit the scans to about 1/50 of the time instead of
		// repeating them after every change.
		const share = 50
		patience.Doze(ctx, share*time.Since(began), nil)
		select {
		case <-updated:
		case <-ctx.Done():
		}
	}
	return nil
}

// wanted returns each configured pair (Route) of a bucket or audit log and a target of this
// process.
func (s *Sender) wanted() (all []Route) {
	if len(s.o.Targets) == 0 {
		return nil
	}

	for _, t := range s.o.Audit {
		for _, l := range audit.Logs {
			all = append(all, Route{l.Bucket(), t})
		}
	}

	for _, b := range s.o.View().Buckets() {
		for _, t := range Targets(b) {
			if s.o.Targets[t] != nil {
				all = append(all, Route{b.ID, t})
			}
		}
	}
	return all
}

// Targets returns the targets that a bucket's notification rules name, sorted by name.
func Targets(b *catalog.Bucket) (all []setting.Target) {
	for _, n := range b.Notifications {
		if t, _, err := setting.ParseTarget(n.ARN); err == nil {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b setting.Target) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(all)
}

// Oldest returns the object key and time of the oldest pending event of a queue. It examines only
// the first page of each outbox. The time is zero if no event is pending.
func Oldest(ctx context.Context, q *outbox.Queue) (key string, at time.Time, err error) {
	unsorted, err := q.Unsorted(ctx, "")
	if err != nil {
		return "", at, err
	}
	waiting, err := q.Next(ctx, "")
	for _, e := range append(waiting.Entries, unsorted.Entries...) {
		var c events.Change
		if json.Unmarshal(e.Change, &c) == nil && (at.IsZero() || c.Time.Before(at)) {
			key, at = e.Key, c.Time
		}
	}
	return key, at, err
}

// Test sends an s3:TestEvent to a target. The target is given in the string form of a
// setting.Target, or by its bare name if the name is unique.
func (s *Sender) Test(ctx context.Context, name string, now time.Time) error {
	var found []target.Target
	for t, to := range s.o.Targets {
		if t.String() == name || t.Name == name {
			found = append(found, to)
		}
	}

	if len(found) != 1 {
		return fault.New(fault.NotFound, "%q is not a target of this process; its targets are: %s", name, strings.Join(s.Known(), ", "))
	}
	message, err := json.Marshal(map[string]string{"Service": "Hangar", "Event": "s3:TestEvent", "Time": now.UTC().Format(time.RFC3339)})
	if err == nil {
		err = found[0].Send(ctx, target.Message{Body: message})
	}
	if err != nil {
		return fault.New(fault.Unavailable, "the target did not accept the test event: %v", err)
	}
	return nil
}

// start starts a worker for a Route unless a worker is already running. If the Route needs the
// bucket's dispatcher (sorter), start also starts the dispatcher.
func (s *Sender) start(ctx context.Context, working *sync.WaitGroup, r Route) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.routes[r] != nil {
		return
	}
	c := s.newRouteWorker(r)
	s.routes[r] = c
	if c.consumer.Queue.Common {
		c.sorter = s.sorters[r.Bucket]
		if c.sorter == nil {
			c.sorter = s.newSorter(r.Bucket)
			s.sorters[r.Bucket] = c.sorter
			working.Go(func() { c.sorter.run(ctx) })
		}
		c.sorter.workers[r.Target.String()] = c
	}
	working.Go(func() { c.run(ctx) })
}

// Wake triggers an immediate poll of a bucket's outboxes. It does not block.
func (s *Sender) Wake(id object.BucketID) {
	b := s.bucket(id)
	common := b != nil && events.Several(b.Notifications)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r := s.sorters[id]; {
	case r == nil:
	case common:
		patience.Wake(r.woken)
	default:
		for _, c := range r.workers {
			patience.Wake(c.woken)
		}
	}
}

// removeWorker unregisters a worker that has finished. It returns false, and keeps the worker, if
// the route has been configured again.
func (s *Sender) removeWorker(c *routeWorker) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.wanted() {
		return false
	}
	delete(s.routes, c.Route)
	if c.sorter != nil {
		delete(c.sorter.workers, c.Target.String())
		patience.Wake(c.sorter.woken)
	}
	return true
}

// count applies the given function to a target's statistics under the lock.
func (s *Sender) count(t setting.Target, change func(*Count)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts[t]
	change(&c)
	s.counts[t] = c
}

// Counts returns the statistics of every target that is or was used by a bucket or an audit log.
func (s *Sender) Counts() map[setting.Target]Count {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := maps.Clone(s.counts)
	for r, c := range s.routes {
		sum := all[r.Target]
		sum.Waiting += c.waiting
		all[r.Target] = sum
	}
	return all
}

// Warnings returns one message for each pair of event source and target for which deliveries are
// failing.
func (s *Sender) Warnings() (all []string) {
	failures := s.failures()
	for _, r := range slices.SortedFunc(maps.Keys(failures), compare) {
		all = append(all, r.About()+" "+failures[r])
	}
	return all
}

// FailingRoutes describes the failing deliveries by Route.ID.
func (s *Sender) FailingRoutes() map[string]string {
	byID := map[string]string{}
	for r, text := range s.failures() {
		byID[r.ID()] = text
	}
	return byID
}

// failures says for each failing route since when and why it fails.
func (s *Sender) failures() map[Route]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[Route]string{}
	for r, c := range s.routes {
		if c.problem != "" {
			all[r] = fmt.Sprintf("since %s (%d queued): %s", c.since.UTC().Format(time.RFC3339), c.waiting, c.problem)
		}
	}
	return all
}

// Known returns the sorted names of the targets that are configured in this process.
func (s *Sender) Known() (names []string) {
	for t := range s.o.Targets {
		names = append(names, t.String())
	}
	slices.Sort(names)
	return names
}

// Close closes the connections to all targets.
func (s *Sender) Close() {
	for _, t := range s.o.Targets {
		t.Close()
	}
}
