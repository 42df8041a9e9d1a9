package blockrpc

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/peer"
)

const (
	// unknownLatency is assumed of a node of the own zone that nobody has asked yet. It is short,
	// so that new nodes are tried. A node of another zone may be behind a slow line: see
	// slowLinkTime.
	unknownLatency = time.Millisecond
	// penalty keeps a node that failed at the end of the queue.
	penalty = 5 * time.Second
	// silence is how long a node leaves requests unanswered until it counts as absent:
	// then writes that have a quorum without it leave it out, but for one that often.
	silence = time.Second
	// The bounds of the wait before a second replica is asked.
	minHedge, maxHedge = 20 * time.Millisecond, time.Second
	// hedgeBurst is how many reads in a row may ask a second replica because the first is slow.
	hedgeBurst = 16
)

// health remembers how replicas answered lately. Safe for concurrent use.
type health struct {
	far    func(object.NodeID) bool // see Options
	peers  peer.Table
	mu     sync.Mutex
	nodes  map[object.NodeID]*record
	hedges peer.HedgeBudget
	// awaited are the nodes whose room somebody waits for; changed, unless nil, is
	// closed when there is more.
	awaited []object.NodeID
	changed chan struct{}
	target  remoteTarget
}

// record adds the state of block transfers to a node's liveness. It is guarded by health.mu.
type record struct {
	*peer.Liveness
	latency peer.Latency // of reads
	// probed is when a request was last sent although the node was absent, and read the same for reads.
	probed, read time.Time
	// took is when the node last took a block, or bytes of one.
	took time.Time
	// unacked is since when the node owes the answer to a write that a witness could take instead;
	// zero if it owes none.
	unacked time.Time
	// missed is when a write last left the node out, zero if it was told since.
	missed time.Time
	// flying are bytes on their way to the node, and window is how many may be;
	// narrowed is when that last became less.
	flying, window int64
	narrowed       time.Time
	// taken counts the bytes of blocks that the node has taken, and rate is how many of
	// them it takes in a second, a moving average; 0 while nobody knows.
	taken int64
	rate  float64
}

// absent reports whether the node has answered nothing for a while.
func (r *record) absent() bool { return r.goneOrSilentFor(silence) }

// offline reports whether the node is gone, or has been silent for longer than a slow link explains.
func (r *record) offline() bool { return r.goneOrSilentFor(maxStallWait) }

func (r *record) goneOrSilentFor(d time.Duration) bool {
	return r.Gone() || r.Silence() >= d
}

// mayProbe lets a request go to an absent node now and then.
func (r *record) mayProbe() bool { return oncePer(silence, &r.probed) }

// mayRead is mayProbe for reads, which have to wait a moment for an absent node.
func (r *record) mayRead() bool { return oncePer(penalty, &r.read) }

// oncePer reports whether the interval has passed since *last, and if so, sets *last to now.
func oncePer(interval time.Duration, last *time.Time) bool {
	if time.Since(*last) < interval {
		return false
	}
	*last = time.Now()
	return true
}

// replied notes what came of a request: an answer, or that nobody is there.
func (r *record) replied(err error) {
	switch {
	case !unanswered(err):
		r.RecordAnswer()
	case fault.Is(err, fault.Unavailable):
		r.RecordGone()
	}
}

// unanswered reports whether a request has ended without a word of the node.
func unanswered(err error) bool {
	kind := fault.KindOf(err)
	return err != nil && (kind == fault.Unavailable || kind == fault.Indeterminate || kind == fault.Canceled)
}

// moved notes that bytes of a block arrive at a node, which is thus not absent.
func (h *health) moved(n object.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	r.RecordProgress()
	r.took = r.LastHeard()
	if !r.unacked.IsZero() {
		r.unacked = r.took
	}
}

// moving reports whether what a write lacks may still come: for a quorum, enough of the
// open nodes took something within limit; beyond that, one did. While one does, a node that
// was sent nothing counts too: the own zone is idle while a block waits for a slow line.
func (h *health) moving(q *quorum, limit time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	took := func(n object.NodeID) bool { return time.Since(h.record(n).took) < limit }
	some := slices.DeleteFunc(q.open(), func(n object.NodeID) bool {
		r := h.record(n)
		return !took(n) && (r.flying > 0 || r.absent())
	})
	return slices.ContainsFunc(some, took) && q.enough(some)
}

func newHealth(far func(object.NodeID) bool) *health {
	return &health{far: far, nodes: make(map[object.NodeID]*record), hedges: peer.HedgeBudget{Burst: hedgeBurst}}
}

func (h *health) record(n object.NodeID) *record {
	r := h.nodes[n]
	if r == nil {
		r = &record{Liveness: h.peers.Of(n), window: firstWindow}
		h.nodes[n] = r
	}
	return r
}

// answered notes a good answer after took.
func (h *health) answered(n object.NodeID, took time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(n)
	r.RecordAnswer()
	r.ClearFailure()
	r.latency.Add(took)
}

// failed notes that a node did not answer.
func (h *health) failed(n object.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(n).RecordFailure()
}

// asked notes that a request was sent to a node.
func (h *health) asked(n object.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(n).RecordRequest()
}

// absent reports whether all of the nodes are. It is true of no nodes.
func (h *health) absent(nodes []object.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !slices.ContainsFunc(nodes, func(n object.NodeID) bool { return !h.record(n).takesNoWrites() })
}

// order sorts nodes, best first, and returns how long to wait for the first
// before asking the second as well. Nodes about equally fast share the load. Witnesses
// rarely have a block: they come after the nodes that answer, and before the other nodes.
func (h *health) order(nodes []object.NodeID, witnesses ...object.NodeID) (hedge time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.hedges.Earn()
	scores := make(map[object.NodeID]float64, len(nodes))
	for _, n := range nodes {
		scores[n] = h.score(n)
		if slices.Contains(witnesses, n) {
			scores[n] += (penalty / 2).Seconds()
		}
	}

	slices.SortFunc(nodes, func(a, b object.NodeID) int { return cmp.Compare(scores[a], scores[b]) })
	r := h.nodes[nodes[0]]
	if r == nil || r.latency.Mean() == 0 {
		return maxHedge / 4
	}
	return min(max(r.latency.Bound(), minHedge), maxHedge)
}

// score is lower for better nodes. The caller holds mu.
func (h *health) score(n object.NodeID) float64 {
	r := h.record(n)
	unknown := unknownLatency
	if h.far(n) {
		unknown = slowLinkTime
	}
	s := cmp.Or(r.latency.Mean(), unknown).Seconds() * (0.75 + rand.Float64()/2)
	if r.FailedWithin(penalty) || r.absent() && !r.mayRead() {
		s += penalty.Seconds()
	}
	return s
}

// mayHedge takes one of the hedges allowed, to ask a node. A block from behind a slow line would
// come too late and fill that line: another zone is asked if it is known to be quick, and now and
// then while nobody knows.
func (h *health) mayHedge(n object.NodeID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.record(n); h.hedges.Exhausted() || h.far(n) && (r.latency.Mean() >= slowLinkTime || r.latency.Mean() == 0 && !r.mayRead()) {
		return false
	}
	h.hedges.Spend()
	return true
}
