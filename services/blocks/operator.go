package blocks

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// maxListed bounds the errors and the owners that are shown.
	maxListed = 1000
	// maxAsked bounds the owners of a block whose life is asked about.
	maxAsked = 64
	// maxNamed bounds the blocks of one order.
	maxNamed = 1000
)

// operator is what the node offers operators. Its requests are counted by the
// gate, as all others.
type operator struct {
	*work.Set
	service *Service
	gate    *gate
	store   *store.Store
	repair  *repair
}

var (
	_ nodeapi.Operator      = (*operator)(nil)
	_ nodeapi.BlockOperator = (*operator)(nil)
	_ nodeapi.Counter       = (*operator)(nil)
)

// serveOperator answers operators.
func (s *Service) serveOperator(g *lifecycle.Group, o *operator) error {
	stop, err := nodeapi.ServeOperator(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("operator endpoint", func(context.Context) error { stop(); return nil })
	stopBlocks, err := nodeapi.ServeBlockOperator(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("block operator endpoint", func(context.Context) error { stopBlocks(); return nil })
	stopCounting, err := nodeapi.ServeStatistics(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("statistics endpoint", func(context.Context) error { stopCounting(); return nil })
	return s.startLossMonitor(g, o)
}

// Repair implements nodeapi.Operator.
func (o *operator) Repair(_ context.Context, r nodeapi.Repair) error {
	if err := o.gate.enter(); err != nil {
		return err
	}
	defer o.gate.leave()
	return o.repair.tasks.Repair(r)
}

// Snapshot implements nodeapi.Operator. What a block node knows besides the
// blocks it can learn again: from its replicas.
func (o *operator) Snapshot(context.Context) error {
	return fault.New(fault.NotImplemented, "the block service stores no object metadata")
}

// BlockErrors implements nodeapi.BlockOperator.
func (o *operator) BlockErrors(context.Context) ([]nodeapi.BlockError, error) {
	if err := o.gate.enter(); err != nil {
		return nil, err
	}
	defer o.gate.leave()
	failures, err := o.repair.worker.Failures(object.Hash{}, maxListed)
	if err != nil {
		return nil, err
	}
	list := make([]nodeapi.BlockError, len(failures))
	for i, f := range failures {
		known, err := o.store.Inventory.Describe(f.Hash, 0)
		if err != nil {
			return nil, err
		}
		list[i] = nodeapi.BlockError{
			Hash: f.Hash, References: known.References, Errors: int64(f.Tries),
			LastTry: f.Last, NextTry: f.Next, Message: f.Error,
		}
	}
	return list, nil
}

// leastOfHash is how many digits of a block's hash may stand for all of it.
const leastOfHash = 4

// theBlock finds the only block whose hash begins so.
func (o *operator) theBlock(beginning string) (object.Hash, error) {
	beginning = strings.ToLower(beginning)
	h, err := object.ParseHash(beginning + strings.Repeat("0", max(0, 2*len(object.Hash{})-len(beginning))))
	switch {
	case err != nil:
		return h, fault.New(fault.Invalid, "%.100q is not the hash of a block", beginning)
	case len(beginning) == 2*len(h):
		return h, nil
	case len(beginning) < leastOfHash:
		return h, fault.New(fault.Invalid, "give at least %d digits of the hash of a block", leastOfHash)
	}
	const enough = 2 // to tell that it is not the only one
	found, err := o.store.Inventory.Blocks(h, enough)
	found = slices.DeleteFunc(found, func(h object.Hash) bool { return !strings.HasPrefix(h.String(), beginning) })
	switch {
	case err != nil:
		return h, err
	case len(found) == 0:
		return h, fault.New(fault.NotFound, "no block %s", beginning)
	case len(found) > 1:
		return h, fault.New(fault.Invalid, "several blocks begin with %s", beginning)
	}
	return found[0], nil
}

// BlockInfo implements nodeapi.BlockOperator. It asks the metadata whether the
// first owners live.
func (o *operator) BlockInfo(ctx context.Context, hash string) (nodeapi.BlockInfo, error) {
	if err := o.gate.enter(); err != nil {
		return nodeapi.BlockInfo{}, err
	}
	defer o.gate.leave()
	h, err := o.theBlock(hash)
	if err != nil {
		return nodeapi.BlockInfo{}, err
	}
	known, err := o.store.Inventory.Describe(h, maxListed)
	if err != nil {
		return nodeapi.BlockInfo{}, err
	}
	if !known.Present && known.References == 0 {
		return nodeapi.BlockInfo{}, fault.New(fault.NotFound, "no block %s", h)
	}
	info := nodeapi.BlockInfo{Hash: h, Present: known.Present, StoredBytes: known.StoredBytes, Owners: []nodeapi.BlockOwner{}}
	for i, owner := range known.Owners {
		b := nodeapi.BlockOwner{Bucket: owner.Bucket, Key: owner.Key, Version: owner.Version.String()}
		if owner.Part > 0 {
			b.Upload = owner.Version.String()
		}
		if i < maxAsked { // an owner without a verdict is listed as alive
			b.Dead = o.service.referenced(ctx, known.Owners[i:i+1])[0].Verdict == blockapi.Dead
		}
		info.Owners = append(info.Owners, b)
	}
	return info, nil
}

// RetryBlocks implements nodeapi.BlockOperator.
func (o *operator) RetryBlocks(ctx context.Context, hashes []object.Hash) (int64, error) {
	if err := o.gate.enter(); err != nil {
		return 0, err
	}
	defer o.gate.leave()
	n, err := o.repair.worker.Retry(ctx, hashes...)
	return int64(n), err
}

// PurgeBlocks implements nodeapi.BlockOperator. Nothing is purged that any
// replica can still read, nor while one of them does not answer: what is deleted
// then would only have seemed lost. Errors: Conflict and Unavailable for those
// cases, Invalid (none or too many named).
func (o *operator) PurgeBlocks(ctx context.Context, hashes []object.Hash) (p nodeapi.Purged, err error) {
	if err := o.gate.enter(); err != nil {
		return p, err
	}
	defer o.gate.leave()
	purger := o.service.deps.Purger
	switch {
	case len(hashes) == 0 || len(hashes) > maxNamed:
		return p, fault.New(fault.Invalid, "name 1 to %d blocks, not %d", maxNamed, len(hashes))
	case purger == nil:
		return p, fault.New(fault.NotImplemented, "this node cannot write metadata")
	}
	var needed []object.Hash
	for _, h := range hashes { // all of them before anything is deleted
		is, err := o.lost(ctx, h)
		if err != nil {
			return p, err
		}
		if is {
			needed = append(needed, h)
		} else {
			p.Blocks++
		}
	}
	for _, h := range needed {
		if err := o.purge(ctx, h, purger, &p); err != nil {
			return p, fault.Wrap(fault.KindOf(err), err, "after %d blocks", p.Blocks)
		}
		p.Blocks++
	}
	return p, nil
}

// lost fails unless no replica of a block can read it, or nothing needs it: then whoever
// stores it meanwhile is to keep it.
func (o *operator) lost(ctx context.Context, h object.Hash) (needed bool, err error) {
	known, err := o.store.Inventory.Describe(h, 0)
	switch {
	case err != nil:
		return false, err
	case known.References == 0:
		return false, nil
	}
	if good, err := o.store.Reader.Check(ctx, h); err != nil || good {
		return true, errors.Join(err, fault.New(fault.Conflict, "block %s is not lost: this node can read it", h))
	}
	ring := o.service.ring()
	if ring == nil {
		return true, fault.New(fault.Unavailable, "there is no layout yet")
	}
	for _, set := range ring.Sets(layout.OfHash(h, ring.Bits)) {
		for _, n := range set {
			if n == o.service.node {
				continue
			}
			b, err := o.repair.network.Fetch(ctx, ring.Epoch, []object.NodeID{n}, h)
			switch {
			case err == nil:
				o.repair.network.Recycle(b.Data)
				return true, fault.New(fault.Conflict, "block %s is not lost: node %s can read it", h, n)
			case !fault.Is(err, fault.NotFound) && !fault.Is(err, fault.Corrupt):
				return true, fault.Wrap(fault.Unavailable, err, "cannot check whether node %s can read block %s: if the node is permanently lost, remove it from the layout first", n, h)
			}
		}
	}
	return true, nil
}

// purge deletes what needs a block, and hints that it is gone. The block may have come back
// since it was found lost: whoever stored it again is to keep it, and so are the others.
func (o *operator) purge(ctx context.Context, h object.Hash, purger blockapi.Purger, p *nodeapi.Purged) error {
	var done []blockapi.Owner
	var locked error // a locked version does not keep the other owners of its block
	err := o.owners(ctx, h, func(owners []blockapi.Owner) error {
		if _, err := o.lost(ctx, h); err != nil { // after they were listed: a later one is not among them
			return err
		}
		for _, owner := range owners {
			what, err := purger.Purge(ctx, owner)
			if fault.Is(err, fault.Denied) {
				locked = err
				continue
			}
			if err != nil {
				return err
			}
			switch what {
			case blockapi.PurgedObject:
				p.Objects++
				p.Versions++
			case blockapi.PurgedPart:
				p.Uploads++
			}
			p.References++
			done = append(done, owner)
		}
		return nil
	})
	for _, owner := range done {
		released := blockapi.Released{Bucket: owner.Bucket, Key: owner.Key, Version: owner.Version, Manifest: owner.Manifest}
		o.store.Release(ctx, released)
		o.repair.network.Release(ctx, released)
	}
	return cmp.Or(err, locked)
}

// owners calls visit for the owners of a block, some at a time.
func (o *operator) owners(ctx context.Context, h object.Hash, visit func([]blockapi.Owner) error) error {
	l := blockapi.Listing{Span: blockapi.One(h), Bytes: 64 << 10}
	for {
		page, err := o.store.Peer.List(ctx, l)
		if err != nil {
			return err
		}
		for _, e := range page.Entries {
			if err := visit(e.Owners); err != nil {
				return err
			}
		}
		if l.After = slices.Clone(page.Next); l.After == nil {
			return nil
		}
	}
}
