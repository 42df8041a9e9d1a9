package age

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// agesTimeout is how long a node waits for its peers to report their age counters, which are used
	// to detect a rollback (see Tracker).
	agesTimeout = 300 * time.Millisecond
	// agesSlowLinkTimeout replaces agesTimeout in the routine exchanges of an unverified node. Behind a
	// slow link, the node would otherwise stay unverified, and delay every request.
	agesSlowLinkTimeout = 2 * time.Second
	// agesRetryInterval is how often a starting node queries its peers while it waits for a
	// rolled-back peer to exit.
	agesRetryInterval = 100 * time.Millisecond
	// agesGapPerPeer, multiplied by the number of peers, is the minimum interval between two
	// exchanges of age counters, unless the peers are asked in rotation.
	agesGapPerPeer = time.Second / 2
	// agesIdleInterval is the longest interval between two exchanges of age counters while the node
	// is idle.
	agesIdleInterval = 2 * time.Minute
)

// agesSubject is the NATS subject on which all metadata nodes exchange their age counters. The
// anti-entropy subject of the zero node id is reused, because NATS users created for earlier
// releases already have permission to publish there.
var agesSubject = rpc.NodeSubject("meta", "digests", object.NodeID{})

// agesSubjectOf is like agesSubject, for a single node.
func agesSubjectOf(n object.NodeID) string { return rpc.NodeSubject("meta", "digests", n) + "-ages" }

// agePeers exchanges age counters with the other metadata nodes of the layout, to detect a node
// that was restored from an old copy. Each node remembers the counters of all its peers.
type agePeers struct {
	deps Deps
	node object.NodeID
	ages *Tracker

	persisted map[object.NodeID]nodeapi.Age // the peers' age counters as last written to disk
	// agreed is this node's state at the last exchange of age counters. The field is nil unless every
	// peer answered that exchange and no peer was rolled back.
	agreed   *ageSnapshot
	rotation ageRotation
	// unverified is true from a start without a reachable peer, or from a pause, until an exchange has
	// answers and shows no rollback: see ageGate.
	unverified atomic.Bool
	// awake is the wall clock time, in Unix seconds, at which the process was last seen running.
	awake atomic.Int64
	// checked has the time.Time of the last checkReplicas for each object.NodeID.
	checked sync.Map
}

// ageSnapshot is this node's state at the time when it exchanged age counters with its peers.
type ageSnapshot struct {
	at          time.Time // wall clock time
	reconnected time.Time // see Deps.Stirred
	changes     uint64
	age         uint64
	nodes       []object.NodeID
}

// canSkipExchange reports whether exchanging age counters would only waste bandwidth, because this
// node's rows, peers and NATS connection have not changed since the last complete exchange. A
// machine that resumes from a VM snapshot does not skip the exchange, because it must reconnect and
// its clock jumps. A peer with changed rows starts an exchange itself.
func (o *agePeers) canSkipExchange() bool {
	if o.agreed == nil || len(o.agreed.nodes) == 0 {
		return false
	}
	was, is := o.agreed, o.snapshot()
	return is.at.Sub(was.at).Abs() < agesIdleInterval && is.reconnected.Equal(was.reconnected) && is.changes == was.changes && is.changes == o.ages.changesAtAge && is.age == was.age &&
		slices.Equal(is.nodes, was.nodes) && len(o.ages.memory.Question().Heard) == 0 && maps.Equal(o.ages.memory.Retain(is.nodes), o.persisted)
}

func (o *agePeers) snapshot() *ageSnapshot {
	return &ageSnapshot{at: time.Now().Round(0), reconnected: o.deps.Stirred(), changes: o.ages.changes(), age: o.ages.age.Load(), nodes: o.nodes()}
}

// start answers the peers' requests for age counters for as long as g runs, and returns once no
// peer reports this node as rolled back.
//
// start also waits for rolled-back peers to exit, because a quorum with such a peer could resurrect
// deleted objects. The result `alone` is true if rows are replicated but no peer is reachable.
// start returns a Precondition error if this node's rows were rolled back.
func (o *agePeers) start(g *lifecycle.Group) (alone bool, err error) {
	stop, err := rpc.HandleEach(o.deps.Server.Handle, map[string]rpc.Handler{
		agesSubject: o.ages.handleQuestion, agesSubjectOf(o.node): o.ages.handleQuestion,
	})
	if err != nil {
		return false, err
	}

	g.Defer("ages", func(context.Context) error { stop(); return nil })
	for logged := false; ; logged = true {
		nodes := o.nodes()
		heard, old := o.ask(g.Context(), agesTimeout, ageTargets(nodes, nodes)...)
		if err := o.ages.check(o.deps.Known()); err != nil || len(old) == 0 {
			alone = len(nodes) > 0 && len(heard) == 0 && isReplicated(o.deps.Ring())
			o.unverified.Store(alone)
			o.awake.Store(time.Now().Unix())
			return alone, err
		}
		if !logged {
			o.deps.Log.Warn("other metadata nodes were rolled back to older rows; waiting for them to exit before serving", "nodes", old)
		}
		if err := patience.Sleep(g.Context(), agesRetryInterval); err != nil {
			return false, err
		}
	}
}

// noticePause makes the node unverified if the wall clock has jumped since the last call, as it does on
// a machine that is resumed from a snapshot of its memory.
func (o *agePeers) noticePause(now time.Time) {
	last := o.awake.Load()
	if last == now.Unix() {
		return
	}
	if now.Sub(time.Unix(last, 0)).Abs() > agesMaxGap && isReplicated(o.deps.Ring()) {
		o.unverified.Store(true)
	}
	o.awake.Store(now.Unix())
}

// isReplicated reports whether the ring stores any partition on more than one node.
func isReplicated(ring *layout.Ring) bool {
	return ring != nil && slices.ContainsFunc(ring.Assign, func(copies []uint16) bool { return len(copies) > 1 })
}

// handleQuestion records the age counter of the requesting peer. The reply holds this node's age
// counter and the counter that this node remembers for the peer.
func (p *Tracker) handleQuestion(_ context.Context, m rpc.Message) (rpc.Message, error) {
	var q rollback.Message
	if err := json.Unmarshal(m.Head, &q); err != nil {
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "decoding the age of a metadata node")
	}
	p.askedByPeer.Store(true)
	head, err := json.Marshal(p.memory.Answer(q))
	return rpc.Message{Head: head}, err
}

// nodes returns the other metadata nodes of the layout, or nil if this node is not in the layout.
// The list begins after this node, so that the nodes' rotations do not all select the same peers.
func (o *agePeers) nodes() []object.NodeID {
	ring := o.deps.Ring()
	if ring == nil || !slices.Contains(ring.Nodes, o.node) {
		return nil
	}
	self := slices.Index(ring.Nodes, o.node)
	return slices.Concat(ring.Nodes[self+1:], ring.Nodes[:self])
}

// ageStep returns the interval at which the node advances its age counter and sends it to its
// peers.
func (o *agePeers) ageStep() time.Duration {
	if o.rotates() {
		return nodeapi.AgeStep
	}
	return max(nodeapi.AgeStep, time.Duration(len(o.nodes()))*agesGapPerPeer)
}

// rotates reports whether routine exchanges involve only some of the peers: see ageRotation. The
// nodes of `hangar server` skip their idle exchanges instead.
func (o *agePeers) rotates() bool {
	return o.deps.Stirred == nil
}

func (o *agePeers) session() ageSession {
	s := ageSession{hasRunAge: o.ages.HasRunAge()}
	if conn, ok := o.deps.Server.(*rpc.Conn); ok {
		s.reconnects = conn.NATS().Stats().Reconnects
	}
	return s
}

// ask sends this node's age counter to the targets and records their counters. It returns the nodes
// that answered, and the nodes that reported a lower counter than this node remembers.
func (o *agePeers) ask(ctx context.Context, timeout time.Duration, targets ...rpc.Target) (heard, old []object.NodeID) {
	head, err := json.Marshal(o.ages.memory.Question())
	if err != nil {
		panic(err) // node ids and numbers always encode
	}

	var mu sync.Mutex // guards heard and old
	receive := func(a rpc.Answer) bool {
		var w rollback.Message
		if a.Err != nil || json.Unmarshal(a.Head, &w) != nil || w.Node != a.From {
			return false
		}

		mu.Lock()
		defer mu.Unlock()
		heard = append(heard, w.Node)
		if o.ages.memory.Observe(w) {
			old = append(old, w.Node)
		}
		return false
	}

	began := time.Now().Round(0) // wall clock time
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, t := range targets {
		// The error is ignored: a missing answer is no evidence of a rollback.
		asking.Go(func() { _ = o.deps.Caller.Gather(ctx, t, rpc.Message{Head: head}, receive) })
	}
	asking.Wait()

	paused := time.Since(began).Abs() > agesMaxGap // the answers may then be older than a snapshot
	if _, rolledBack := o.ages.memory.RolledBack(); len(heard) > 0 && len(old) == 0 && !rolledBack && !paused {
		o.unverified.Store(false)
	}
	return heard, old
}

// ageTargets addresses some of the peers: by a broadcast if that is all of them, and else one by one.
func ageTargets(some, peers []object.NodeID) (targets []rpc.Target) {
	if len(some) > 0 && len(some) == len(peers) {
		return []rpc.Target{{Subject: agesSubject, Nodes: peers}}
	}
	for _, n := range some {
		targets = append(targets, ageTarget(n))
	}
	return targets
}

func ageTarget(n object.NodeID) rpc.Target {
	return rpc.Target{Subject: agesSubjectOf(n), Nodes: []object.NodeID{n}}
}

// exchange sends this node's age counter to its peers and persists the peers' counters. It returns
// true if rows are replicated but no peer is reachable. Without a reachable peer no write is
// acknowledged, and the age counter must not advance: this node may have been rolled back while the
// peers that could prove the rollback are offline.
func (o *agePeers) exchange(ctx context.Context) (alone bool) {
	nodes := o.nodes()
	o.agreed = nil
	if o.deps.Stirred != nil {
		o.agreed = o.snapshot()
	}

	asked := nodes
	if o.rotates() {
		asked = o.rotation.next(nodes, o.session(), time.Now().Round(0))
	}

	timeout := agesTimeout
	if o.unverified.Load() {
		timeout = agesSlowLinkTimeout
	}
	answers, old := o.ask(ctx, timeout, ageTargets(asked, nodes)...)
	if len(answers) == 0 && len(asked) < len(nodes) { // a few silent peers do not make the node alone
		asked = nodes
		answers, old = o.ask(ctx, timeout, ageTargets(asked, nodes)...)
	}
	o.rotation.record(asked, answers, old)
	if len(answers) < len(nodes) || len(old) > 0 {
		o.agreed = nil
	}

	dir := filepath.Dir(o.ages.folder)
	if heard := o.ages.memory.Retain(nodes); len(heard) > 0 && (!maps.Equal(heard, o.persisted) || !datadir.HasHeard(dir)) {
		if datadir.WriteHeard(dir, heard) == nil { // a failed write is tried again at the next exchange
			o.persisted = heard
		}
	}
	return len(answers) == 0 && isReplicated(o.deps.Ring())
}
