// Package fleet tracks which processes of the cluster are alive. It offers two views: Cached, which
// costs nothing and may be out of date, and Confirmed, which only a new survey makes. Code that gives
// up data or acknowledges a revocation takes a Confirmed.
package fleet

import (
	"context"
	"maps"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The services that store no data.
const (
	ServiceGateway = "gateway"
	ServiceAdmin   = "admin"
)

// Monitor lists the processes of the cluster and remembers their answers. It is safe for concurrent
// use.
type Monitor struct {
	conn   *rpc.Conn
	mirror *control.Mirror

	refreshing chan struct{} // a semaphore, so that concurrent calls of Refresh share a survey
	missed     chan struct{} // wakes Run when a process stops answering

	mu   sync.Mutex // guards the fields below
	seen map[nodeKey]sighting
	// refusing holds the processes that refused to start.
	refusing map[nodeKey]sighting
	// servers holds the NATS servers, by host and directory.
	servers map[[2]string]sighting
	// stopped holds the times at which gateways reported a clean shutdown.
	stopped map[object.NodeID]time.Time
	// lastAsked and lastEnded are the latest start and the latest end of a finished listing.
	lastAsked, lastEnded time.Time
	// slowest is a decaying maximum of the time that a node takes to answer.
	slowest time.Duration
}

// nodeKey includes the service, because one process may announce several services under one id.
type nodeKey struct {
	service string
	id      object.NodeID
}

// New returns a Monitor that knows no process yet.
func New(conn *rpc.Conn, mirror *control.Mirror) *Monitor {
	return &Monitor{
		conn: conn, mirror: mirror, refreshing: make(chan struct{}, 1), missed: make(chan struct{}, 1),
		seen: map[nodeKey]sighting{}, refusing: map[nodeKey]sighting{},
		servers: map[[2]string]sighting{}, stopped: map[object.NodeID]time.Time{},
	}
}

// Run updates the cached view until ctx ends: often while the set of processes changes, and rarely
// while it is stable.
func (f *Monitor) Run(ctx context.Context, jobs *work.Set) error {
	unsubscribe, err := nodeapi.ServeStopped(f.conn, f.markStopped)
	if err != nil {
		return err
	}
	defer unsubscribe()

	interval := pollInterval
	before := f.startTimes()
	when := work.Schedule{Period: maxPollInterval, Prompt: true, Pause: func(time.Duration) time.Duration { return interval }, Wait: f.awaitNextPoll}
	return jobs.Repeat(ctx, "node-list", when, func(ctx context.Context) error {
		// A shorter listing would never discover a node that is farther away than the known ones.
		_, err := f.list(ctx, nodeapi.Window)
		now := f.startTimes()
		changing := err != nil || !maps.Equal(before, now) || f.anyUnresponsive() || f.anyNATSServerSilent()
		interval = nextPollInterval(interval, changing || f.singleMetaNode())
		before = now
		return err
	})
}

// awaitNextPoll waits until the last listing is older than interval. A process that stops answering
// shortens the interval.
func (f *Monitor) awaitNextPoll(ctx context.Context, interval time.Duration) {
	for left := interval; left > 0; left = interval - f.sinceLastListing() {
		select {
		case <-time.After(left):
		case <-f.missed:
			interval = min(interval, pollInterval)
		case <-ctx.Done():
			return
		}
	}
}

func (f *Monitor) sinceLastListing() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Since(f.lastEnded)
}

// startTimes returns the start time of each process that is up.
func (f *Monitor) startTimes() map[nodeKey]time.Time {
	now := time.Now()
	started := map[nodeKey]time.Time{}
	for _, n := range f.filter(func(s sighting) bool { return s.up(now) }) {
		started[nodeKey{n.Service, n.ID}] = n.Started
	}
	return started
}

// anyUnresponsive reports whether a process that still counts as up has missed a listing.
func (f *Monitor) anyUnresponsive() bool {
	now := time.Now()
	return len(f.filter(func(s sighting) bool { return !s.silent.IsZero() && s.up(now) })) > 0
}

// anyNATSServerSilent reports whether a NATS server has missed the last listing. Health repeats the
// resulting warning of every admin process, so each must notice the server's return even while idle.
func (f *Monitor) anyNATSServerSilent() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.servers {
		if !s.silent.IsZero() {
			return true
		}
	}
	return false
}

// singleMetaNode reports whether one node has all rows. It has no peer that could detect its
// rollback, so the listings must follow its logical clock closely.
func (f *Monitor) singleMetaNode() bool {
	l := f.mirror.View().Layout
	return l == nil || len(l.Meta.Nodes) < 2
}

// filter returns the processes that match.
func (f *Monitor) filter(match func(sighting) bool) (nodes []nodeapi.Node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.seen {
		if match(s) {
			nodes = append(nodes, s.node)
		}
	}
	return nodes
}
