// Package metafar transports row requests to replicas in other zones, over links that may be slow
// (docs/adr/0032). This package calls a replica in another zone "far". A round is one request to
// the replicas of a partition. An envelope is a request in the compressed form in which replicas
// relay it.
//
//   - A request times out only when it makes no progress, never because it is slow.
//   - A large request crosses the sender's uplink once, compressed. The replica that receives the
//     request forwards it to the other remote replicas.
//
// Writes are queued at the sender, and the page size of listings adapts to the link's bandwidth.
//
// The replication protocol for rows is unchanged: a forwarded request is just a message that took
// another route, and only answers that reach the coordinator count towards a quorum.
package metafar

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/peer"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// largeRequest is the size from which a request is sent over the uplink only once. Sending a
	// second copy of such a request would take at least 66 ms at 1 Mbit/s.
	largeRequest = 8 << 10
	// A node is assumed not to be behind a slow link if it has answered a request within fastReply at
	// some time during the last fastReplyTTL.
	fastReply, fastReplyTTL = 3 * time.Millisecond, 10 * time.Minute
	// slowestLinkRate is the bandwidth in bytes per second that is assumed when a request's progress
	// cannot be observed.
	slowestLinkRate = 64 << 10
	// reorderTolerance bounds the reordering of requests. A request counts as lost once the node has
	// answered another request that was sent more than reorderTolerance later.
	reorderTolerance = 500 * time.Millisecond
)

// TransitTime returns how long after a write a row of the given size may still be on its way to the
// last replica. The result allows for two slow links in sequence, each shared with other writes.
// The result is 0 for small rows, which are sent to all replicas directly.
func TransitTime(bytes int64) time.Duration {
	if bytes < largeRequest {
		return 0
	}
	return silenceTimeout + time.Duration(2*minInFlight*bytes)*time.Second/slowestLinkRate
}

// Round is one request to the replicas of a partition.
type Round struct {
	Target  rpc.Target
	Message rpc.Message
	// Bytes is the approximate size of the message.
	Bytes int
	// Doors returns, for each of the target's nodes, a subject on which that node serves the message.
	Doors func() []string
	// Need is the number of answers that the request usually needs.
	Need int
	// For, if not nil, lists the nodes that the request is meant for. The listed nodes are asked
	// first, and the request is not forwarded.
	For []object.NodeID
	// Fetches is set if a node listed in Round.For may send a large answer.
	Fetches bool
	// Silence is how long the request may go without progress before it times out.
	Silence time.Duration
	// Moves is called periodically while progress postpones the request's timeout. Moves must not
	// block.
	Moves func()
	// PartlyFailed, if not nil, reports whether the answer to a batch has an error for some row.
	PartlyFailed func(rpc.Message) bool
}

// failed reports whether a node has left the request, or a part of it, undone.
func (r *Round) failed(a rpc.Answer) bool {
	return a.Err != nil || r.PartlyFailed != nil && r.PartlyFailed(a.Message)
}

// Lines manages one coordinator's links to the replicas in other zones. It is safe for concurrent
// use.
type Lines struct {
	caller rpc.Caller
	far    func(object.NodeID) bool
	peers  *peer.Table

	mu    sync.Mutex
	nodes map[object.NodeID]*node // only nodes in other zones; guarded by mu
	// Small and large writes have separate queues, so that small writes do not wait behind large
	// writes. Both queues are guarded by mu.
	small, large queue
}

// node adds the state of its link to the liveness of a replica in another zone.
type node struct {
	*peer.Liveness
	newestAnswered time.Time // send time of the newest request that the node has answered
	lastChosen     time.Time // when the node was last the first choice to relay a request
	lastFastReply  time.Time // when the node last answered within fastReply
	lastPage       time.Time // when the node's last listing page arrived
	lastPageSent   time.Time // when that page was requested
	pageBytes      int       // size of the next listing page to request
}

// New returns a Lines that sends requests through the given caller, and records signs of life in the
// given table. The function `far` reports whether a node is in another zone.
func New(caller rpc.Caller, peers *peer.Table, far func(object.NodeID) bool) *Lines {
	return &Lines{caller: caller, far: far, peers: peers, nodes: map[object.NodeID]*node{}, small: queue{window: minWindow}, large: queue{window: minWindow}}
}

// Far reports whether a node is in another zone.
func (l *Lines) Far(n object.NodeID) bool { return l.far(n) }

// Cross reports whether a request to the given nodes leaves the local zone. It returns false if l
// is nil.
func (l *Lines) Cross(nodes []object.NodeID) bool {
	return l != nil && slices.ContainsFunc(nodes, l.far)
}

func (l *Lines) farOf(nodes []object.NodeID) []object.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n object.NodeID) bool { return !l.far(n) })
}

// Gather is like rpc.Caller.Gather. It also returns context.DeadlineExceeded if the request makes
// no progress for the duration r.Silence.
func (l *Lines) Gather(ctx context.Context, r Round, each func(rpc.Answer) bool) error {
	far := l.farOf(r.Target.Nodes)
	slow := l.mayBeSlow(far)
	var transit time.Duration
	if slow {
		transit = time.Duration(r.Bytes*len(far)) * time.Second / slowestLinkRate
	}

	relayed := slow && (r.Bytes >= largeRequest || r.Fetches)
	if !relayed {
		return l.toAll(ctx, r, far, transit, each)
	}

	o, err := l.newRelayRound(r, far)
	if err != nil {
		return err
	}
	if err := o.gather(ctx, each); !errors.Is(err, errNoWay) {
		return err
	}
	return o.resend(ctx, far, transit, each)
}

// AllFast reports whether each of the given nodes is in the local zone, or has recently answered as fast.
// It returns true if l is nil.
func (l *Lines) AllFast(nodes []object.NodeID) bool {
	if !l.Cross(nodes) {
		return true
	}
	far := l.farOf(nodes)
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(far, func(id object.NodeID) bool { return !l.isFast(id) })
}

// mayBeSlow reports whether all the given remote nodes may be behind a slow link.
func (l *Lines) mayBeSlow(far []object.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(far, l.isFast)
}

// isFast reports whether a node in another zone has recently answered within fastReply. The caller holds mu.
func (l *Lines) isFast(id object.NodeID) bool {
	return time.Since(l.node(id).lastFastReply) <= fastReplyTTL
}

// node returns the state of a node in another zone, and creates the state if necessary. The caller
// holds mu.
func (l *Lines) node(id object.NodeID) *node {
	n := l.nodes[id]
	if n == nil {
		n = &node{Liveness: l.peers.Of(id)}
		l.nodes[id] = n
	}
	return n
}

// recordAnswer records that a node in another zone has answered a request that was sent at the
// given time. The caller holds mu.
func (l *Lines) recordAnswer(id object.NodeID, sent time.Time) {
	n := l.node(id)
	n.RecordAnswer()
	now := n.LastAnswer()
	if sent.After(n.newestAnswered) {
		n.newestAnswered = sent
	}
	if now.Sub(sent) < fastReply {
		n.lastFastReply = now
	}
}

// toAll sends a request to all nodes at once. It keeps waiting while a node in another zone is
// still answering earlier requests, because the new request is then queued behind the earlier ones
// on the link. The parameter `transit` is the extra time allowed for the transfer of the request
// itself.
func (l *Lines) toAll(ctx context.Context, r Round, far []object.NodeID, transit time.Duration, each func(rpc.Answer) bool) error {
	sent, waiting := time.Now(), far // mu guards the variable `waiting`
	round, stop := patience.While(ctx, r.Silence, func() bool {
		l.mu.Lock()
		queued := slices.ContainsFunc(waiting, func(id object.NodeID) bool {
			n := l.node(id)
			return time.Since(n.LastAnswer()) < r.Silence+transit && n.newestAnswered.Sub(sent) < reorderTolerance
		})
		l.mu.Unlock()
		if queued {
			r.Moves()
		}
		return queued || time.Since(sent) < r.Silence+transit
	})
	defer stop()

	r.Target.Silence = r.Silence
	err := l.caller.Gather(round, r.Target, r.Message, func(a rpc.Answer) bool {
		l.mu.Lock()
		if i := slices.Index(waiting, a.From); i >= 0 {
			waiting = slices.Delete(waiting, i, i+1)
			if a.Err == nil {
				l.recordAnswer(a.From, sent)
			}
		}
		l.mu.Unlock()
		return each(a)
	})
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		return context.DeadlineExceeded
	}
	return err
}
