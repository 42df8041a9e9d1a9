package age

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// revivalCheckInterval is how long an exchange with a peer covers further rewrites. A node that has missed
// many writes gets many of them, and must not wait for a hung peer each time.
const revivalCheckInterval = time.Second

// checkRevival exchanges age counters before this node accepts a value that may have been deleted.
//
// A machine that is resumed from a snapshot with its old clock notices nothing, and offers rows whose
// tombstones the others have collected. These refuse the old tag, so such a row can return in only one way:
// a coordinator rewrites it under a new tag, on a replica that has no such row.
func (g ageGate) checkRevival(ctx context.Context, key metaapi.RowKey, q *register.Request) error {
	o := g.peers
	if !q.Carried || q.Row.Value == nil || q.Row.Tag == q.Row.Op {
		return nil
	}
	ring := o.deps.Ring()
	if ring == nil || len(ring.Assign) == 0 {
		return nil
	}
	p := layout.OfRow(key.Bucket, key.Key, ring.Bits)
	if !ring.Holds(p, o.node) { // a new member has no rows yet, and the old ones check
		return nil
	}

	held, err := g.Replica.Handle(ctx, key, register.Request{Kind: register.Read, Epoch: q.Epoch, OmitBody: true})
	if err == nil && !held.Row.Tag.IsZero() {
		return nil
	}
	return o.checkReplicas(ctx, ring.Sets(p)[0]) // after an error too, which the write itself will report
}

// checkReplicas returns errRolledBack if this node or one of the given ones was rolled back.
func (o *agePeers) checkReplicas(ctx context.Context, replicas layout.ReplicaSet) error {
	replicas = slices.DeleteFunc(replicas, func(n object.NodeID) bool {
		at, checked := o.checked.Load(n)
		return n == o.node || checked && time.Since(at.(time.Time)) < revivalCheckInterval
	})
	if len(replicas) == 0 {
		return nil
	}

	var targets []rpc.Target
	for _, n := range replicas {
		targets = append(targets, ageTarget(n))
	}
	_, old, _ := o.ask(ctx, agesTimeout, targets...)
	if err := ctx.Err(); err != nil {
		return fault.Wrap(fault.Unavailable, err, "asking the other metadata nodes for their age counters")
	}
	if _, rolledBack := o.ages.memory.RolledBack(); rolledBack || len(old) > 0 {
		return errRolledBack // the question has told the peer, which exits
	}

	for _, n := range replicas {
		o.checked.Store(n, time.Now())
	}
	return nil
}
