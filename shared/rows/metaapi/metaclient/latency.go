package metaclient

import (
	"cmp"
	"math/bits"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/peer"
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
	// latencyTTL is how long a node's latency is remembered without a new sample.
	latencyTTL = time.Minute
	// maxHedgeBurst is how many futile hedges the budget allows in a row.
	maxHedgeBurst = 10
	// overBudgetFactor multiplies the hedge delay while the budget is used up. Overload is then hardly
	// amplified, and a hung node is still replaced.
	overBudgetFactor = 4
	// A node is avoided only after slowStreak samples in a row above slowLatency.
	slowStreak, slowLatency = 3, 2 * minHedgeDelay
)

// latencyTracker records the recent latencies of nodes, and derives the delay for hedged requests.
// It is safe for concurrent use.
type latencyTracker struct {
	mu         sync.Mutex
	took       [latencySamples]time.Duration // guarded by mu
	answers    int                           // guarded by mu
	hedgeDelay time.Duration                 // guarded by mu
	budget     peer.HedgeBudget              // guarded by mu
	nodes      map[object.NodeID]nodeLatency // guarded by mu
}

// nodeLatency is the moving average of a node's latency.
type nodeLatency struct {
	peer.Latency
	at     time.Time // time of the last sample
	streak int       // consecutive samples above slowLatency
}

// rank returns the latency on a logarithmic scale, on which similar nodes are equal.
func (l nodeLatency) rank() int { return bits.Len64(uint64(l.Mean() / minHedgeDelay)) }

// slowNodes returns the latencies above minHedgeDelay. Nodes without a recent sample are omitted and
// count as fast, so that they receive requests and are measured again.
func (p *latencyTracker) slowNodes() map[object.NodeID]nodeLatency {
	p.mu.Lock()
	defer p.mu.Unlock()

	slow := map[object.NodeID]nodeLatency{}
	for n, l := range p.nodes {
		if time.Since(l.at) > latencyTTL {
			delete(p.nodes, n)
		} else if l.Mean() > minHedgeDelay {
			slow[n] = l
		}
	}
	return slow
}

// record adds the latency of an answer from node n.
func (p *latencyTracker) record(n object.NodeID, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.updateAverage(n, took)
	p.took[p.answers%latencySamples] = took
	p.answers++
	if p.answers%(latencySamples/4) == 0 {
		sorted := p.took
		known := sorted[:min(p.answers, latencySamples)]
		slices.Sort(known)
		p.hedgeDelay = max(2*known[len(known)*9/10], minHedgeDelay)
	}
}

// recordUnanswered adds the time for which a query waited for node n in vain. That time includes the
// hedge delay, and so must not feed back into it.
func (p *latencyTracker) recordUnanswered(n object.NodeID, waited time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.updateAverage(n, waited)
}

// updateAverage adds a sample to the latency of node n. The caller holds mu.
func (p *latencyTracker) updateAverage(n object.NodeID, took time.Duration) {
	if p.nodes == nil {
		p.nodes = map[object.NodeID]nodeLatency{}
	}

	l := p.nodes[n]
	l.Add(took)
	l.at = time.Now()
	l.streak++
	if took <= slowLatency {
		l.streak = 0
	}
	p.nodes[n] = l
}

// beginQuery credits the budget for a new query, and returns the query's hedge delay.
func (p *latencyTracker) beginQuery() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.budget.Earn()
	delay := cmp.Or(p.hedgeDelay, initialHedgeDelay)
	if p.budget.Exhausted() {
		return overBudgetFactor * delay
	}
	return delay
}

// recordFutileHedge deducts a hedge that saved no time from the budget.
func (p *latencyTracker) recordFutileHedge() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.budget.Spend()
}
