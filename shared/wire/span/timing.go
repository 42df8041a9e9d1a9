package span

import (
	"context"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// maxTimedNodes bounds the nodes of a Timing. Calls to further nodes count only in the total.
const maxTimedNodes = 32

// NodeTime sums up the calls of one request to one service of one node.
type NodeTime struct {
	Node    object.NodeID
	Service string
	// Calls includes the Failed and the Unanswered ones. A call is unanswered if it timed out, or
	// if other nodes completed a quorum first.
	Calls, Failed, Unanswered int32
	// Total is the sum of the waits. Longest is the longest one, and Operation its RPC.
	Total, Longest time.Duration
	Operation      string
}

// Timing measures how long one request waits for each node. Unlike spans it is always on, so it
// costs one allocation per request. It is the request's context, and safe for concurrent use.
type Timing struct {
	context.Context
	began time.Time

	mu sync.Mutex
	// waited is the time with at least one running call, up to busySince. All are guarded by mu.
	waited, busySince time.Duration
	running           int
	nodes             []NodeTime
	room              [1]NodeTime // avoids an allocation on a single server
}

type timingKey struct{}

// WithTiming returns a context that measures the calls which are made with it.
func WithTiming(ctx context.Context) *Timing {
	t := &Timing{Context: ctx, began: time.Now()}
	t.nodes = t.room[:0]
	return t
}

// TimingOf returns the Timing of ctx's request, or nil.
func TimingOf(ctx context.Context) *Timing {
	t, _ := ctx.Value(timingKey{}).(*Timing)
	return t
}

// Value implements context.Context.
func (t *Timing) Value(key any) any {
	if _, own := key.(timingKey); own {
		return t
	}
	return t.Context.Value(key)
}

// Elapsed returns the time since the request began.
func (t *Timing) Elapsed() time.Duration { return time.Since(t.began) }

// BeginCall starts a call to one or several nodes, and returns Elapsed. EndCall must follow.
func (t *Timing) BeginCall() time.Duration {
	now := t.Elapsed()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == 0 {
		t.busySince = now
	}
	t.running++
	return now
}

// EndCall ends a call at the given value of Elapsed.
func (t *Timing) EndCall(now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running--
	if t.running == 0 {
		t.waited += max(now-t.busySince, 0)
	}
}

// Add adds the calls of n to those of its node and service.
func (t *Timing) Add(n *NodeTime) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for i := range t.nodes {
		sum := &t.nodes[i]
		if sum.Node != n.Node || sum.Service != n.Service {
			continue
		}
		sum.Calls += n.Calls
		sum.Failed += n.Failed
		sum.Unanswered += n.Unanswered
		sum.Total += n.Total
		if n.Longest > sum.Longest {
			sum.Longest, sum.Operation = n.Longest, n.Operation
		}
		return
	}

	switch len(t.nodes) {
	case maxTimedNodes:
		return
	case len(t.room):
		t.nodes = slices.Grow(t.nodes, 2) // the usual quorum has three nodes
	}
	t.nodes = append(t.nodes, *n)
}

// Longest returns the longest wait for a single call. It is 0 for a nil Timing.
func (t *Timing) Longest() (longest time.Duration) {
	if t == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.nodes {
		longest = max(longest, t.nodes[i].Longest)
	}
	return longest
}

// Nodes returns the time during which at least one call was running, and the calls to each node.
func (t *Timing) Nodes() (waited time.Duration, nodes []NodeTime) {
	now := t.Elapsed()
	t.mu.Lock()
	defer t.mu.Unlock()
	waited = t.waited
	if t.running > 0 {
		waited += now - t.busySince
	}
	return waited, slices.Clone(t.nodes)
}
