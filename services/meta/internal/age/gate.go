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
	errUnverified = fault.New(fault.Unavailable, "a metadata node cannot rule out that it was rolled back, because the other ones hang")
)

// ageGate continues the check of agePeers.start for a node that reached no peer there, or was paused.
// Such a node must still answer while its peers are offline, for stale reads. But a request that reaches
// both this node and a peer could resurrect a deleted object if one of them was rolled back. So until
// the node is verified, each request for rows starts an exchange of age counters.
type ageGate struct {
	metaapi.Replica
	peers *agePeers
}

// Gate returns r behind an ageGate. It must be called after Start.
func (p *Tracker) Gate(r metaapi.Replica) metaapi.Replica {
	return ageGate{r, p.peers}
}

// check returns Unavailable if the exchange shows that this node or a peer was rolled back, if no
// peer answers although one is connected, or if ctx ends during the exchange.
func (g ageGate) check(ctx context.Context) error {
	o := g.peers
	o.noticePause(time.Now())
	if !o.unverified.Load() {
		return nil
	}

	silent, err := o.verify(ctx, o.nodes())
	if err == nil && silent && !o.deps.ReadOne() { // the coordinator may get an answer from that peer
		return errUnverified
	}
	return err
}

// verify exchanges age counters with the given peers, and returns errRolledBack if this node or a peer
// was rolled back. silent reports that no peer has answered, although one is connected.
func (o *agePeers) verify(ctx context.Context, peers []object.NodeID) (silent bool, err error) {
	// Unlike a broadcast, a request to a single node fails at once if the node is offline.
	var targets []rpc.Target
	for _, n := range peers {
		targets = append(targets, ageTarget(n))
	}
	heard, old, timedOut := o.ask(ctx, agesTimeout, targets...)
	if err := ctx.Err(); err != nil {
		return false, fault.Wrap(fault.Unavailable, err, "asking the other metadata nodes for their age counters")
	}

	if _, rolledBack := o.ages.memory.RolledBack(); rolledBack || len(old) > 0 {
		return false, errRolledBack
	}
	return len(heard) == 0 && timedOut, nil
}

// Handle implements metaapi.Replica.
func (g ageGate) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if err := g.check(ctx); err != nil {
		return register.Reply{}, err
	}
	if err := g.checkRevival(ctx, key, &q); err != nil {
		return register.Reply{}, err
	}
	return g.Replica.Handle(ctx, key, q)
}

// HandleMany implements metaapi.Replica.
func (g ageGate) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	err := g.check(ctx)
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
	if err := g.check(ctx); err != nil {
		return metaapi.ScanReply{}, err
	}
	return g.Replica.Scan(ctx, q)
}

// Index implements metaapi.Replica.
func (g ageGate) Index(ctx context.Context, q metaapi.IndexRequest) (metaapi.IndexReply, error) {
	if err := g.check(ctx); err != nil {
		return metaapi.IndexReply{}, err
	}
	return g.Replica.Index(ctx, q)
}
