package metaclient

import (
	"cmp"
	"context"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// initialHedgeDelay is the delay before a hedged request, until enough latencies have been
	// measured.
	initialHedgeDelay = 50 * time.Millisecond
	// minHedgeDelay is the shortest delay before a hedged request, and is roughly the scheduling
	// delay on a busy machine.
	minHedgeDelay = 5 * time.Millisecond
	// latencySamples is the number of recent latencies from which the hedge delay is computed.
	latencySamples = 64
	// answersPerHedge is the number of answers that earn one hedged request, and maxHedgeBurst is the
	// number of hedged requests allowed in a row.
	answersPerHedge, maxHedgeBurst = 10, 10
)

// latencyTracker records the recent latencies of nodes, and derives the delay and the budget for
// hedged requests. The zero value is ready to use. It is safe for concurrent use.
type latencyTracker struct {
	mu         sync.Mutex
	took       [latencySamples]time.Duration // guarded by mu
	answers    int                           // guarded by mu
	hedgeDelay time.Duration                 // guarded by mu
	spent      int                           // used part of the budget for hedged requests, counted in answers; guarded by mu
	nodes      map[object.NodeID]nodeLatency // guarded by mu
}

// nodeLatency is the moving average of a node's latency.
type nodeLatency struct {
	took time.Duration
	at   time.Time // time of the last sample
}

// latencyTTL is how long a node's latency is remembered without a new sample.
const latencyTTL = time.Minute

// ranks returns the latency of each slow node on a logarithmic scale. Nodes without a recent sample
// are omitted and count as fast, so that they receive requests and are measured again.
func (p *latencyTracker) ranks() map[object.NodeID]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	ranks := make(map[object.NodeID]int, len(p.nodes))
	for n, s := range p.nodes {
		if time.Since(s.at) > latencyTTL {
			delete(p.nodes, n)
		} else if s.took > minHedgeDelay {
			ranks[n] = bits.Len64(uint64(s.took / minHedgeDelay))
		}
	}
	return ranks
}

// record adds a latency sample for node n.
func (p *latencyTracker) record(n object.NodeID, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.nodes == nil {
		p.nodes = map[object.NodeID]nodeLatency{}
	}
	s, known := p.nodes[n]
	if !known {
		s.took = took
	}

	p.nodes[n] = nodeLatency{s.took + (took-s.took)/8, time.Now()}
	p.took[p.answers%latencySamples] = took
	p.answers++
	if p.answers%(latencySamples/4) == 0 {
		sorted := p.took
		known := sorted[:min(p.answers, latencySamples)]
		slices.Sort(known)
		p.hedgeDelay = max(2*known[len(known)*9/10], minHedgeDelay)
	}
	p.spent = max(0, p.spent-1)
}

// delay returns how long to wait for a node before other nodes are asked in its place.
func (p *latencyTracker) delay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return cmp.Or(p.hedgeDelay, initialHedgeDelay)
}

// allowHedge reports whether the budget allows a hedged request now, and deducts the request from
// the budget. The budget keeps hedging from adding load when all nodes are slow.
func (p *latencyTracker) allowHedge() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spent > (maxHedgeBurst-1)*answersPerHedge {
		return false
	}
	p.spent += answersPerHedge
	return true
}

// hedgedQuery is a query to a set of nodes that together cover a quorum of each queried partition.
// R holds the request to one node and its response.
type hedgedQuery[R any] struct {
	c     *Client
	p     *placement
	parts func(*placement) []layout.Partition
	one   bool
	// heard lists the nodes that have already answered and need not be asked.
	heard []object.NodeID
	node  func(R) object.NodeID
	ask   func(context.Context, R) error
	// substitute creates the request for a node that is asked in place of a slow node. If the
	// function is nil, the query is not hedged.
	substitute func(object.NodeID) R
}

// queryResult is the outcome of the request to one node.
type queryResult[R any] struct {
	of     R
	err    error
	hedged bool
}

// run sends all requests concurrently. If some nodes do not answer within the hedge delay, run also
// asks other replicas that can replace the slow nodes. It returns the first complete set of
// responses: either the responses to all original requests, or the timely responses plus the
// responses of the substitutes. An error from an original request ends the query.
func (q *hedgedQuery[R]) run(ctx context.Context, all []R) ([]R, error) {
	if q.substitute == nil || len(q.p.ring.Nodes) == 1 {
		return all, together(all, func(_ int, r R) error { return q.ask(ctx, r) })
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	answers := make(chan queryResult[R], len(all)+len(q.p.ring.Nodes))
	send := func(r R, hedged bool) {
		began := time.Now()
		err := q.ask(ctx, r)
		if err == nil || ctx.Err() != nil {
			q.c.latencies.record(q.node(r), time.Since(began))
		}
		answers <- queryResult[R]{r, err, hedged}
	}

	late := make(map[object.NodeID]bool, len(all))
	for _, r := range all {
		late[q.node(r)] = true
		go send(r, false)
	}

	hedgeTimer := time.NewTimer(q.c.latencies.delay())
	defer hedgeTimer.Stop()

	var came, others []R
	missing := 0 // substitutes that have yet to answer
	for {
		select {
		case a := <-answers:
			switch {
			case a.hedged && a.err != nil:
				missing = -1 // a substitute failed, so wait for the late nodes
			case a.err != nil:
				return nil, a.err
			case a.hedged:
				others = append(others, a.of)
				missing--
			default:
				came = append(came, a.of)
				delete(late, q.node(a.of))
			}

			if len(late) == 0 {
				return came, nil
			}
			if len(others) > 0 && missing == 0 {
				for n := range late {
					q.c.shun(n)
				}
				return append(came, others...), nil
			}
		case <-hedgeTimer.C:
			for _, r := range q.hedges(late, came) {
				missing++
				go send(r, true)
			}
		}
	}
}

// hedges returns the requests to the nodes that replace the slow nodes. It returns nil if the
// budget for hedged requests is used up, or if no other nodes can cover the partitions.
func (q *hedgedQuery[R]) hedges(late map[object.NodeID]bool, came []R) (others []R) {
	if !q.c.latencies.allowHedge() {
		return nil
	}

	heard := slices.Clone(q.heard)
	for _, r := range came {
		heard = append(heard, q.node(r))
	}

	down := q.c.down()
	maps.Copy(down, late)
	nodes, err := coverFor(q.p.ring, q.parts(q.p), wish{near: q.p.near, down: down, slow: q.c.latencies.ranks()}, q.one, heard...)
	if err != nil {
		return nil
	}

	for _, n := range nodes {
		others = append(others, q.substitute(n))
	}
	return others
}
