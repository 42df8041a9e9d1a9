package loss

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

// recordLostBlocks gives the replicas the references of all lost blocks of a version. The references
// were lost with the blocks. Without them, an upload of the same bytes would repair the version only
// until that upload is deleted. A failure is logged, because the loss must be reported in any case.
func (c checker) recordLostBlocks(ctx context.Context, at versions.Location, v *versions.Found) {
	if err := c.eachBlockList(ctx, at, v, c.recordMissing); err != nil {
		c.Log.WarnContext(ctx, "cannot record the references of lost blocks; hangar object lost tries again", "error", err)
	}
}

// recordMissing adds an owner, on their replicas, to the blocks for which no replica knows the owner.
func (c checker) recordMissing(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) (err error) {
	ring := &c.View().Layout.Blocks
	for some := range slices.Chunk(hashes, nodeapi.MaxBlockStates) {
		byNode := map[object.NodeID][]object.Hash{}
		for h, found := range c.locate(ctx, owner, some) {
			if found.stored || !found.missingAt.IsZero() {
				continue
			}
			// During a layout change the last set is the new one.
			sets := ring.Sets(layout.OfHash(h, ring.Bits))
			for _, node := range sets[len(sets)-1] {
				byNode[node] = append(byNode[node], h)
			}
		}

		for node, unknown := range byNode {
			ask, cancel := context.WithTimeout(ctx, statesTimeout)
			err = errors.Join(err, c.blockNode(node).RecordMissing(ask, nodeapi.OwnerRef(owner), unknown))
			cancel()
		}
	}
	return err
}
