package loss

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// statesTimeout bounds one lookup of blocks in a node's index.
const statesTimeout = 15 * time.Second

// presence combines the answers of a block's replicas.
type presence struct {
	// stored is set if a replica has the block with the owner's reference, and unreferenced if one has
	// it without.
	stored, unreferenced bool
	// missingAt is a node that knows that the block is missing, or the zero id.
	missingAt object.NodeID
	// down is set if a replica is down, and failed if one is up but did not answer.
	down, failed bool
}

// locate looks up to nodeapi.MaxBlockStates blocks up in the indexes of their replicas, until it has
// found a copy of each.
func (f *Finder) locate(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) map[object.Hash]*presence {
	ring := &cmp.Or(f.View().Layout, new(catalog.Layout)).Blocks
	found := map[object.Hash]*presence{}
	byNode := map[object.NodeID][]object.Hash{}
	for _, h := range hashes {
		found[h] = new(presence)
		for _, node := range slices.Concat(ring.Sets(layout.OfHash(h, ring.Bits))...) {
			if !slices.Contains(byNode[node], h) {
				byNode[node] = append(byNode[node], h)
			}
		}
	}

	up := f.Fleet.Cached().Up()
	for node, wanted := range byNode {
		wanted = slices.DeleteFunc(wanted, func(h object.Hash) bool { return found[h].stored })
		var states []nodeapi.BlockState
		var err error
		if up[node] && len(wanted) > 0 {
			ask, cancel := context.WithTimeout(ctx, statesTimeout)
			states, err = f.blockNode(node).BlockStates(ask, nodeapi.OwnerRef(owner), wanted)
			cancel()
		}

		for i, h := range wanted {
			switch {
			case !up[node]:
				found[h].down = true
			case err != nil:
				found[h].failed = true
			case states[i] == nodeapi.BlockStored:
				found[h].stored = true
			case states[i] == nodeapi.BlockUnreferenced:
				found[h].unreferenced = true
			case states[i] == nodeapi.BlockMissing:
				found[h].missingAt = node
			}
		}
	}
	return found
}

// OnlyOnDownNodes reports whether a replica of the block is down, and all others lack the block.
func (f *Finder) OnlyOnDownNodes(ctx context.Context, h object.Hash) bool {
	p := f.locate(ctx, blockapi.Owner{}, []object.Hash{h})[h]
	return p.down && !p.unreferenced && !p.failed
}

// lostBlockError identifies a block that no replica can read.
type lostBlockError struct {
	hash      object.Hash
	missingAt object.NodeID
}

func (e lostBlockError) Error() string { return "no replica has block " + e.hash.String() }

// checkBlocks returns a Corrupt error with the first lost block. A read decides about each block that
// no index lists, because the block may be moving.
func (c checker) checkBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	if c.reference {
		return c.referenceBlocks(ctx, owner, hashes)
	}

	for some := range slices.Chunk(hashes, nodeapi.MaxBlockStates) {
		found := c.locate(ctx, owner, some)
		for _, h := range some {
			if found[h].stored && !c.readAll {
				continue
			}

			switch plain, err := c.Blocks.Get(ctx, h); {
			case err == nil:
				c.Blocks.Recycle(plain)
				if err := c.restoreReference(ctx, owner, h, found[h]); err != nil {
					return err
				}
			case fault.Is(err, fault.NotFound), fault.Is(err, fault.Corrupt), c.rescue && fault.Is(err, fault.Unavailable) && c.OnlyOnDownNodes(ctx, h):
				if restored, err := c.restoreBlock(ctx, owner, h); !restored {
					return cmp.Or(err, fault.Wrap(fault.Corrupt, lostBlockError{h, found[h].missingAt}, "the content is lost"))
				}
			default:
				return err
			}
		}
	}
	return nil
}

// referenceBlocks references blocks at a write quorum, and restores missing blocks from the sources.
// Finding one copy is not enough, because garbage collection may have deleted the other copies.
func (c checker) referenceBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	if err := c.Blocks.Reference(ctx, owner, hashes); !fault.Is(err, fault.NotFound) {
		return err
	}

	for _, h := range hashes {
		switch err := c.Blocks.Reference(ctx, owner, []object.Hash{h}); {
		case fault.Is(err, fault.NotFound):
			if restored, err := c.restoreBlock(ctx, owner, h); !restored {
				return cmp.Or(err, fault.Wrap(fault.Corrupt, lostBlockError{hash: h}, "the content is lost"))
			}
		case err != nil:
			return err
		}
	}
	return nil
}

// restoreReference protects a block that another upload has brought back. The owner's reference was lost
// with the index, so the block would be collected together with that upload.
func (c checker) restoreReference(ctx context.Context, owner blockapi.Owner, h object.Hash, p *presence) error {
	if !p.unreferenced || c.rescue && p.down {
		return nil
	}
	return fault.Wrap(fault.Unavailable, c.Blocks.Reference(ctx, owner, []object.Hash{h}), "cannot restore a reference")
}
