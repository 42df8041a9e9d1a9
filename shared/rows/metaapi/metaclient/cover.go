package metaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/wire/outage"
)

// coverPause is how long to wait before nodes that failed are asked again.
const coverPause = 100 * time.Millisecond

// oldRing says that a node has left the epoch of a request.
type oldRing struct{ epoch uint64 }

func (e *oldRing) Error() string { return fmt.Sprintf("the layout is at epoch %d", e.epoch) }

// behindNode says that a node wants to see a newer admission.
type behindNode struct{ revision uint64 }

func (e *behindNode) Error() string { return errBehind.Error() }
func (e *behindNode) Unwrap() error { return errBehind }

// lostNode says that a node gave no answer that is of use.
type lostNode struct {
	node object.NodeID
	err  error
}

func (e *lostNode) Error() string { return fmt.Sprintf("node %v: %v", e.node, e.err) }
func (e *lostNode) Unwrap() error { return e.err }

// unserved is why the answer of a node, or that there is none, is of no use; nil
// when it is of use.
func unserved(n object.NodeID, err error, old bool, epoch, behind uint64) error {
	switch {
	case err != nil:
		return &lostNode{n, err}
	case old:
		return &oldRing{epoch}
	case behind > 0:
		return &behindNode{behind}
	}
	return nil
}

// together calls f for all at once, and returns the first error in their order.
func together[T any](all []T, f func(i int, of T) error) error {
	if len(all) == 1 {
		return f(0, all[0])
	}
	errs := make([]error, len(all))
	var running sync.WaitGroup
	for i, of := range all {
		running.Go(func() { errs[i] = f(i, of) })
	}
	running.Wait()
	return cmp.Or(errs...)
}

// askNodes calls f with nodes that cover the partitions that parts names (see
// need for one), with others in place of those that f lost, in the ring of a
// newer epoch when f met one, and admitted anew when f met a node that wants
// that, until f succeeds, fails otherwise, or time is up.
func (c *Client) askNodes(ctx context.Context, parts func(*placement) []layout.Partition,
	one bool, a *admitted, f func(context.Context, *placement, []object.NodeID) error,
) error {
	caller := ctx
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = c.whilePaging(ctx)
		defer cancel()
	}
	lacks := func(out *outage.Outage) bool { return c.lacksNodes(out, parts, one) }
	if err := c.outages.Check(lacks); err != nil {
		return err
	}
	ctx, done := c.outages.While(ctx, lacks)
	defer done()
	lost := map[object.NodeID]bool{}
	failed := map[object.NodeID]bool{} // unlike lost, it is never cleared
	var last error
	for {
		if err := context.Cause(ctx); outage.Of(err) != nil {
			return err
		}
		if ctx.Err() != nil {
			err := cmp.Or(caller.Err(), context.DeadlineExceeded)
			last = cmp.Or(last, err)
			return failednodes.Wrap(fault.Wrap(fault.KindOf(err), last, "the metadata nodes did not answer in time"), slices.Collect(maps.Keys(failed))...)
		}
		p := c.place()
		if len(p.slots) == 0 {
			last = fault.New(fault.Unavailable, "no layout is known yet")
			c.awaitRing(ctx, p.epoch()+1)
			continue
		}
		nodes, err := c.covering(p, parts(p), lost, one)
		if err != nil {
			if k := fault.KindOf(last); last != nil && failure(last) == register.Refusing {
				return failednodes.Wrap(fault.Wrap(k, last, "too few metadata nodes accepted the request"), slices.Collect(maps.Keys(failed))...)
			}
			last = cmp.Or(last, err)
			clear(lost)
			_ = patience.Sleep(ctx, coverPause) // the next step looks at the context
			continue
		}
		err = f(ctx, p, nodes)
		var old *oldRing
		var gone *lostNode
		var behind *behindNode
		switch {
		case errors.As(err, &behind):
			last = err
			a.behind(behind.revision)
			if err := a.renew(ctx); err != nil && ctx.Err() == nil {
				return err
			}
		case errors.As(err, &old):
			c.awaitRing(ctx, old.epoch)
		case errors.As(err, &gone) && ctx.Err() == nil:
			if lost[gone.node] { // Since asks all members, so the next attempt would be the same
				_ = patience.Sleep(ctx, coverPause) // the next step looks at the context
			}
			last = gone.err
			c.shun(gone.node)
			lost[gone.node], failed[gone.node] = true, true
		case ctx.Err() != nil:
			last = err
		default:
			return err
		}
	}
}

func (c *Client) awaitRing(ctx context.Context, epoch uint64) {
	ctx, cancel := context.WithTimeout(ctx, c.timing.Layout)
	defer cancel()
	c.rings.Await(ctx, epoch)
}

// covered is a choice of nodes for all partitions.
type covered struct {
	nodes []object.NodeID
	at    time.Time
	shuns int64
}

// coverTime is how long such a choice holds unless a node is shunned.
const coverTime = shunTime

// covering chooses whom to ask about parts, without the lost, and without the
// shunned if that is possible.
func (c *Client) covering(p *placement, parts []layout.Partition, lost map[object.NodeID]bool, one bool) ([]object.NodeID, error) {
	all, shuns := len(lost) == 0 && len(parts) == len(p.slots), c.shuns.Load()
	if last := p.cover[index(one)].Load(); all && last != nil && last.shuns == shuns && time.Since(last.at) < coverTime {
		return last.nodes, nil
	}
	w := wish{near: p.near, down: c.down(), slow: c.latencies.slowNodes()}
	maps.Copy(w.down, lost)
	nodes, err := fastCover(p.ring, parts, w, one)
	if err != nil {
		w.down = lost
		nodes, err = fastCover(p.ring, parts, w, one)
	}
	if err == nil && all {
		p.cover[index(one)].Store(&covered{nodes, time.Now(), shuns})
	}
	return nodes, err
}

// fastCover is coverFor, but accepts more or farther nodes if that halves the expected latency.
func fastCover(ring *layout.Ring, parts []layout.Partition, w wish, one bool) ([]object.NodeID, error) {
	nodes, err := coverFor(ring, parts, w, one)
	if err != nil {
		return nil, err
	}

	var worst time.Duration
	for _, n := range nodes {
		if l := w.slow[n]; l.streak >= slowStreak {
			worst = max(worst, l.Mean())
		}
	}
	if worst <= slowLatency {
		return nodes, nil
	}

	avoided := map[object.NodeID]bool{}
	for _, n := range ring.Nodes {
		avoided[n] = w.down[n] || w.slow[n].Mean() > worst/2
	}
	w.down = avoided
	if faster, err := coverFor(ring, parts, w, one); err == nil {
		return faster, nil
	}
	return nodes, nil
}

// wish is which nodes are to be asked: none that is down, near ones first, then those that
// are not slow.
type wish struct {
	near, down map[object.NodeID]bool
	slow       map[object.NodeID]nodeLatency
}

// all is every partition of the ring.
func (p *placement) all() []layout.Partition {
	parts := make([]layout.Partition, len(p.slots))
	for i := range parts {
		parts[i] = layout.Partition(i)
	}
	return parts
}

// index picks the choice for listings of one replica, or of a quorum.
func index(one bool) int {
	if one {
		return 1
	}
	return 0
}

// need is how many members of the i-th set of a partition are asked: a
// majority of each or, for a listing that may be old, one of the first, which
// no change is still filling.
func need[S ~[]E, E any](i int, set S, one bool) int {
	switch {
	case !one:
		return len(set)/2 + 1
	case i == 0:
		return 1
	default:
		return 0
	}
}

// CoverAssigned chooses few nodes that together hold a majority of the old
// replica set (Ring.Assign) of each of parts, without those that are down.
// Errors: Unavailable, there are too few.
func CoverAssigned(ring *layout.Ring, parts []layout.Partition, near object.NodeID, down map[object.NodeID]bool) ([]object.NodeID, error) {
	old := *ring
	old.Next = nil
	return coverFor(&old, parts, wish{near: map[object.NodeID]bool{near: true}, down: down}, false)
}
