package meta

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ageGateTimeout is how long a request waits for the peers' age counters. It is longer than a round
// trip between continents, and leaves time for a stale read if the peers hang.
const ageGateTimeout = time.Second

var errRolledBack = fault.New(fault.Unavailable, "this metadata node was rolled back to older rows, and is about to exit")

// ageGate keeps a rolled-back node out of quorums if the node has reached no peer at its start. Such
// a node must still answer, for stale reads. But a request that reaches both this node and a peer
// could resurrect a deleted object before the next exchange of age counters. So until a peer has
// answered, each request for rows starts an exchange of its own.
type ageGate struct {
	metaapi.Replica
	peers *agePeers
}

// gate returns r behind an ageGate, if the node has reached no peer yet.
func (o *agePeers) gate(r metaapi.Replica) metaapi.Replica {
	if o == nil || o.ages.hasRunAge() {
		return r
	}
	return ageGate{r, o}
}

// check returns errRolledBack if a peer remembers newer rows of this node.
func (g ageGate) check(ctx context.Context) error {
	o := g.peers
	if !o.answered.Load() && !o.ages.hasRunAge() {
		// Unlike a broadcast, a request to a single node fails at once if the node is offline.
		var targets []rpc.Target
		for _, n := range o.nodes() {
			targets = append(targets, ageTarget(n))
		}
		o.ask(ctx, ageGateTimeout, targets...)
		if err := ctx.Err(); err != nil {
			return fault.Wrap(fault.Unavailable, err, "asking the other metadata nodes for their age counters")
		}
	}

	if _, old := o.ages.memory.RolledBack(); old {
		return errRolledBack
	}
	return nil
}

// Handle implements metaapi.Replica.
func (g ageGate) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if err := g.check(ctx); err != nil {
		return register.Reply{}, err
	}
	return g.Replica.Handle(ctx, key, q)
}

// HandleMany implements metaapi.Replica.
func (g ageGate) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	if err := g.check(ctx); err != nil {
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
