package age

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

var (
	errRolledBack = fault.New(fault.Unavailable, "a metadata node was rolled back to older rows, and has not exited yet")
	errUnverified = fault.New(fault.Unavailable, "a metadata node cannot rule out that it was rolled back, because it reaches no other one")
)

// ageGate continues the check of agePeers.start for a node that reached no peer there, or was paused.
// Such a node may have been rolled back, so its vote could resurrect a deleted object. Until the node is
// verified, it answers stale reads, and each other request for rows starts an exchange of age counters.
type ageGate struct {
	metaapi.Replica
	peers *agePeers
}

// Gate returns r behind an ageGate. It must be called after Start.
func (p *Tracker) Gate(r metaapi.Replica) metaapi.Replica {
	return ageGate{r, p.peers}
}

// check returns Unavailable if the exchange shows that this node or a peer was rolled back, if no
// peer answers, or if ctx ends during the exchange.
func (g ageGate) check(ctx context.Context, stale bool) error {
	o := g.peers
	o.noticePause(time.Now())
	if !o.unverified.Load() {
		return nil
	}
	if _, rolledBack := o.ages.memory.RolledBack(); stale && !rolledBack {
		return nil
	}

	peers := o.nodes()
	answered, err := o.verify(ctx, peers)
	if err != nil || answered {
		return err
	}
	if len(peers) > 0 && isReplicated(o.deps.Ring()) && !o.deps.ReadOne() { // the coordinator may reach them
		return errUnverified
	}
	return nil
}

// verify exchanges age counters with the given peers, and reports whether any has answered. It returns
// errRolledBack if this node or a peer was rolled back.
func (o *agePeers) verify(ctx context.Context, peers []object.NodeID) (answered bool, err error) {
	// Unlike a broadcast, a request to a single node fails at once if the node is offline.
	var targets []rpc.Target
	for _, n := range peers {
		targets = append(targets, ageTarget(n))
	}
	heard, old := o.ask(ctx, agesTimeout, targets...)
	if err := ctx.Err(); err != nil {
		return false, fault.Wrap(fault.Unavailable, err, "asking the other metadata nodes for their age counters")
	}

	if _, rolledBack := o.ages.memory.RolledBack(); rolledBack || len(old) > 0 {
		return false, errRolledBack
	}
	return len(heard) > 0, nil
}

// Handle implements metaapi.Replica.
func (g ageGate) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if err := g.check(ctx, q.Stale); err != nil {
		return register.Reply{}, err
	}
	if err := g.checkRevival(ctx, key, &q); err != nil {
		return register.Reply{}, err
	}
	return g.Replica.Handle(ctx, key, q)
}

// HandleMany implements metaapi.Replica.
func (g ageGate) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	stale := !slices.ContainsFunc(rows, func(r metaapi.RowRequest) bool { return !r.Stale })
	err := g.check(ctx, stale)
	for i := 0; i < len(rows) && err == nil; i++ {
		err = g.checkRevival(ctx, rows[i].Key, &rows[i].Request)
	}
	if err != nil {
		return slices.Repeat([]metaapi.RowReply{{Err: err}}, len(rows))
	}
	return g.Replica.HandleMany(ctx, rows)
}

// Scan implements metaapi.Replica.
func (g ageGate) Scan(ctx context.Context, q metaapi.ScanRequest) (metaapi.ScanReply, error) {
	if err := g.check(ctx, q.Stale); err != nil {
		return metaapi.ScanReply{}, err
	}
	return g.Replica.Scan(ctx, q)
}

// Index implements metaapi.Replica.
func (g ageGate) Index(ctx context.Context, q metaapi.IndexRequest) (metaapi.IndexReply, error) {
	if err := g.check(ctx, q.Stale); err != nil {
		return metaapi.IndexReply{}, err
	}
	return g.Replica.Index(ctx, q)
}
