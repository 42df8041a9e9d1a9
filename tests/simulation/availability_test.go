package simulation

import (
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// settleTime is how long a node may stay unusable after its fault has ended, for its start and its
// reconnections.
const settleTime = 15 * time.Second

// availability expects a request to succeed whenever its gateway can reach a quorum. It judges by the
// test's own record of the faults, and not by the cluster's health.
type availability struct {
	g *game

	mu      sync.Mutex // guards the rest
	outages []*outage
	judged  int
}

// outage is a period in which nodes may be unusable. Its end is zero while it lasts.
type outage struct {
	nodes      []string
	start, end time.Time
}

// impaired returns nodes without which the rest of the cluster has no fault.
func (e event) impaired() []string {
	switch e.kind {
	case changeLayout:
		return nil
	case jumpClock: // only a gateway refuses signatures by its clock
		if !strings.HasPrefix(e.nodes[0], simcluster.Gateway) {
			return nil
		}
	case cut, oneWay, delay, lose:
		if slices.Contains(e.nodes, simcluster.NATS) {
			return e.peers
		}
	}
	return e.nodes
}

// begin records the start of an event, and returns the function that records its end.
func (a *availability) begin(e event) (end func()) {
	o := &outage{nodes: e.impaired(), start: time.Now()}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outages = append(a.outages, o)

	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if !slices.Contains([]kind{wipe, rollBack, corrupt, fillDisk}, e.kind) { // these may need the operator
			o.end = time.Now().Add(settleTime)
		}
	}
}

// converged ends all outages.
func (a *availability) converged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outages = nil
}

// judge checks the outcome of a request that has just ended.
func (a *availability) judge(gateway *simcluster.Node, began time.Time, request string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	var impaired []string
	for _, o := range a.outages {
		if o.end.IsZero() || o.end.After(began) {
			impaired = append(impaired, o.nodes...)
		}
	}
	count := map[string]int{}
	for _, n := range a.g.named(impaired) {
		count[n.Service]++
	}

	tolerated := a.g.cluster.Copies / 2
	if slices.Contains(impaired, gateway.Name) || count[simcluster.NATS] > 0 || count[simcluster.Meta] > tolerated || count[simcluster.Blocks] > tolerated {
		return
	}
	a.judged++
	if err != nil {
		a.g.violation("availability", "%s fails at %s, although only %v are impaired: %v", request, gateway, impaired, err)
	}
}

// check fails a story in which no request had to succeed.
func (a *availability) check() {
	a.g.c.Logf("%d requests had to succeed", a.judged)
	if a.judged == 0 {
		a.g.violation("availability", "no request was judged")
	}
}
