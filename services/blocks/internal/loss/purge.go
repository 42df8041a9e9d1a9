package loss

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxNamed bounds the blocks of one order.
const maxNamed = 1000

// PurgeBlocks deletes the versions that need lost blocks. Nothing is purged that any
// replica can still read, nor while one of them does not answer: what is deleted
// then would only have seemed lost. Errors: Conflict and Unavailable for those
// cases, Invalid (none or too many named).
func (in *Inspector) PurgeBlocks(ctx context.Context, hashes []object.Hash) (p nodeapi.Purged, err error) {
	if err := in.Gate.Enter(); err != nil {
		return p, err
	}
	defer in.Gate.Leave()
	purger := in.Purger
	switch {
	case len(hashes) == 0 || len(hashes) > maxNamed:
		return p, fault.New(fault.Invalid, "name 1 to %d blocks, not %d", maxNamed, len(hashes))
	case purger == nil:
		return p, fault.New(fault.NotImplemented, "this node cannot write metadata")
	}
	var needed []object.Hash
	for _, h := range hashes { // all of them before anything is deleted
		is, err := in.lost(ctx, h)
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
		if err := in.purge(ctx, h, purger, &p); err != nil {
			return p, fault.Wrap(fault.KindOf(err), err, "after %d blocks", p.Blocks)
		}
		p.Blocks++
	}
	return p, nil
}

// lost fails unless no replica of a block can read it, or nothing needs it: then whoever
// stores it meanwhile is to keep it.
func (in *Inspector) lost(ctx context.Context, h object.Hash) (needed bool, err error) {
	known, err := in.Store.Inventory.Describe(h, 0)
	switch {
	case err != nil:
		return false, err
	case known.References == 0:
		return false, nil
	}
	if good, err := in.Store.Reader.Check(ctx, h); err != nil || good {
		return true, errors.Join(err, fault.New(fault.Conflict, "block %s is not lost: this node can read it", h))
	}
	ring := in.Ring()
	if ring == nil {
		return true, fault.New(fault.Unavailable, "there is no layout yet")
	}
	for _, set := range ring.Sets(layout.OfHash(h, ring.Bits)) {
		for _, n := range set {
			if n == in.Self {
				continue
			}
			b, err := in.Network.Fetch(ctx, ring.Epoch, []object.NodeID{n}, h)
			switch {
			case err == nil:
				in.Network.Recycle(b.Data)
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
func (in *Inspector) purge(ctx context.Context, h object.Hash, purger blockapi.Purger, p *nodeapi.Purged) error {
	var done []blockapi.Owner
	var locked error // a locked version does not keep the other owners of its block
	err := in.owners(ctx, h, func(owners []blockapi.Owner) error {
		if _, err := in.lost(ctx, h); err != nil { // after they were listed: a later one is not among them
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
		in.Store.Release(ctx, released)
		in.Network.Release(ctx, released)
	}
	return cmp.Or(err, locked)
}

// owners calls visit for the owners of a block, some at a time.
func (in *Inspector) owners(ctx context.Context, h object.Hash, visit func([]blockapi.Owner) error) error {
	l := blockapi.Listing{Span: blockapi.One(h), Bytes: 64 << 10}
	for {
		page, err := in.Store.Peer.List(ctx, l)
		if err != nil {
			return err
		}
		for _, e := range page.Entries {
			if err := visit(e.Owners); err != nil {
				return err
			}
		}
		l.After = slices.Clone(page.Next)
		if l.After == nil {
			return nil
		}
	}
}
