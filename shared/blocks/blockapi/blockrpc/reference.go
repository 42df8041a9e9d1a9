package blockrpc

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// maxReferenceCalls is how many groups of blocks are referenced at once.
const maxReferenceCalls = 8

// errMoved says that the ring changed before a quorum was reached.
var errMoved = errors.New("the layout changed meanwhile")

// Reference implements blockapi.Store. Blocks that live on the same nodes
// share requests. When the ring changes under way it begins again.
func (c *Client) Reference(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	bounded, cancel := context.WithTimeout(ctx, c.opts.WriteTimeout)
	defer cancel()
	for {
		if err := c.referenceOnce(bounded, ctx, owner, hashes); !errors.Is(err, errMoved) {
			return err
		}
	}
}

// referenceOnce asks within ctx. Blocks that too few replicas have are written again, which only
// caller bounds.
func (c *Client) referenceOnce(ctx, caller context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	groups, err := c.group(hashes)
	if err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(maxReferenceCalls)
	for _, group := range groups {
		for chunk := range slices.Chunk(group.hashes, MaxReferences) {
			g.Go(func() error {
				err := c.referenceGroup(ctx, owner, group, chunk)
				if s, ok := errors.AsType[*underReplicatedError](err); ok {
					return c.rewrite(caller, owner, s.hashes)
				}
				return err
			})
		}
	}
	return g.Wait()
}

// placed is blocks that have the same replica sets.
type placed struct {
	place  // of one of them: the nodes of the group listen to its partition
	hashes []object.Hash
}

func (c *Client) group(hashes []object.Hash) (map[string]*placed, error) {
	groups := make(map[string]*placed)
	ring, err := c.current()
	if err != nil && len(hashes) > 0 {
		return nil, err
	}
	for _, h := range hashes {
		at, err := placeIn(ring, h)
		if err != nil {
			return nil, err
		}
		var id []byte
		for _, s := range at.sets {
			id = append(id, byte(len(s)))
			for _, n := range s {
				id = append(id, n[:]...)
			}
		}
		g := groups[string(id)]
		if g == nil {
			g = &placed{place: at}
			groups[string(id)] = g
		}
		g.hashes = append(g.hashes, h)
	}
	return groups, nil
}

// referenceGroup references hashes at their nodes until each has a quorum. A
// request that a node has not answered is sent again: it is idempotent.
func (c *Client) referenceGroup(ctx context.Context, owner blockapi.Owner, g *placed, hashes []object.Hash) error {
	head, err := marshal(&blockpb.ReferenceRequest{
		Owner: ownerToWire(owner), Hashes: hashesToWire(hashes), Epoch: g.epoch,
	})
	if err != nil {
		return err
	}
	r := references{all: newQuorum(g.sets, c.opts.WriteOne()), lacking: make(map[object.Hash][]object.NodeID)}
	retry := patience.NewBackoff(minRetry, maxRetry)
	for {
		attempt, cancel := context.WithTimeout(ctx, c.opts.AttemptTimeout)
		nodes := r.all.open()
		err := c.caller.Gather(attempt, target(opReference, g.partition, nodes), rpc.Message{Head: head}, func(a rpc.Answer) bool {
			r.take(a)
			return r.reached() || r.needsRewrite(c.health)
		})
		cancel()
		switch {
		case r.reached():
			c.reportMissed(slices.DeleteFunc(r.without(c.health), func(n object.NodeID) bool { return slices.Contains(g.standby, n) }))
			return nil
		case c.moved(g.epoch):
			return errMoved
		case r.all.reached():
			return &underReplicatedError{r.underReplicated()}
		case len(r.all.open()) == 0 || r.all.hopeless():
			return r.all.err("reference blocks")
		case patience.SleepAbout(ctx, retry.Next()) != nil:
			if err != nil && len(r.all.failed) == 0 {
				return r.all.withFailedNodes(fault.Wrap(fault.Unavailable, err, "reference blocks"))
			}
			return r.all.err("reference blocks")
		}
	}
}

// references counts answers to one request: per node, and per block a node lacks.
type references struct {
	all     *quorum
	lacking map[object.Hash][]object.NodeID
}

func (r *references) take(a rpc.Answer) {
	missing, err := missingFromWire(a.Message, a.Err)
	for _, h := range missing {
		if !slices.Contains(r.lacking[h], a.From) {
			r.lacking[h] = append(r.lacking[h], a.From)
		}
	}
	r.all.note(outcome{a.From, err})
}

// reached reports whether every block is referenced at enough members of each set.
func (r *references) reached() bool {
	if !r.all.reached() {
		return false
	}
	for _, lackers := range r.lacking {
		if r.tooFew(lackers) {
			return false
		}
	}
	return true
}

// tooFew reports whether the nodes that answered are no quorum without lackers.
func (r *references) tooFew(lackers []object.NodeID) bool {
	return slices.ContainsFunc(r.all.sets, func(s layout.ReplicaSet) bool {
		return count(s, r.all.acked)-count(s, lackers) < r.all.need(s)
	})
}

// without lists nodes that do not refer to all blocks: they lack some, or were absent.
func (r *references) without(h *health) (nodes []object.NodeID) {
	for _, n := range r.all.open() {
		if h.absent([]object.NodeID{n}) {
			nodes = append(nodes, n)
		}
	}
	for _, lackers := range r.lacking {
		nodes = append(nodes, lackers...)
	}
	return nodes
}
