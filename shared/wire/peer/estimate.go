package peer

import "time"

// Latency estimates a node's response time with moving averages, as TCP's retransmission timer does
// (RFC 6298). The zero value has no samples. It is not safe for concurrent use.
type Latency struct {
	mean, deviation time.Duration
}

// Add adds a sample.
func (l *Latency) Add(took time.Duration) {
	if l.mean == 0 {
		l.mean, l.deviation = took, took/2
		return
	}
	l.deviation += ((took - l.mean).Abs() - l.deviation) / 4
	l.mean += (took - l.mean) / 8
}

// Mean returns the average response time, or 0 without samples.
func (l Latency) Mean() time.Duration { return l.mean }

// Bound returns a response time that few requests exceed, or 0 without samples.
func (l Latency) Bound() time.Duration { return l.mean + 4*l.deviation }

// requestsPerHedge is the number of requests that earn one hedged request.
const requestsPerHedge = 10

// HedgeBudget limits hedged requests to a tenth of all requests, so that a cluster that is slow
// everywhere does not get twice the work. It starts full, and is not safe for concurrent use.
type HedgeBudget struct {
	// Burst is the number of hedged requests that a full budget allows in a row.
	Burst int

	debt int // the requests that it takes to fill the budget again
}

// Earn credits the budget for one request.
func (b *HedgeBudget) Earn() { b.debt = max(0, b.debt-1) }

// Spend deducts one hedged request, or as much of it as the budget holds.
func (b *HedgeBudget) Spend() { b.debt = min(b.debt+requestsPerHedge, b.Burst*requestsPerHedge) }

// Exhausted reports whether the budget holds less than one hedged request.
func (b *HedgeBudget) Exhausted() bool { return b.debt > (b.Burst-1)*requestsPerHedge }
