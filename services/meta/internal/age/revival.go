package age

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// revivalCheckInterval is how long an exchange with a peer covers further rewrites. A node that has missed
// many writes gets many of them, and must not wait for a hung peer each time.
const revivalCheckInterval = time.Second

// checkRevival exchanges age counters before this node accepts a value that may have been deleted.
//
// A machine that is resumed from a snapshot with its old clock cannot detect the rollback, and serves
// deleted rows. The other replicas have collected the tombstones, and refuse the old tags. So a deleted row
// returns only if a coordinator rewrites the row under a new tag, on a replica that lacks the row.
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

	if _, err := o.verify(ctx, replicas); err != nil {
		return err
	}
	for _, n := range replicas {
		o.checked.Store(n, time.Now())
	}
	return nil
}
