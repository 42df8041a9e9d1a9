package loss

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// BlockStates implements nodeapi.LossInspector.
func (in *Inspector) BlockStates(_ context.Context, owner nodeapi.OwnerRef, hashes []object.Hash) ([]nodeapi.BlockState, error) {
	if err := in.Gate.Enter(); err != nil {
		return nil, err
	}
	defer in.Gate.Leave()

	if in.Store.Damaged() {
		return nil, fault.New(fault.Unavailable, "the block index is being repaired")
	}

	states := make([]nodeapi.BlockState, len(hashes))
	for i, h := range hashes {
		state, err := in.blockState(blockapi.Owner(owner), h)
		if err != nil {
			return nil, err
		}
		states[i] = state
	}
	return states, nil
}

func (in *Inspector) blockState(owner blockapi.Owner, h object.Hash) (nodeapi.BlockState, error) {
	switch unreferenced, stored, err := in.Store.Inventory.Lacking(h, []blockapi.Owner{owner}); {
	case err != nil:
		return nodeapi.BlockUnknown, err
	case stored && len(unreferenced) > 0:
		return nodeapi.BlockUnreferenced, nil
	case stored:
		return nodeapi.BlockStored, nil
	case len(unreferenced) == 0:
		return nodeapi.BlockMissing, nil
	}
	return nodeapi.BlockUnknown, nil
}

// RecordMissing implements nodeapi.LossInspector. A witness records nothing, because it could never
// hand the blocks over.
func (in *Inspector) RecordMissing(ctx context.Context, owner nodeapi.OwnerRef, hashes []object.Hash) error {
	if err := in.Gate.Enter(); err != nil {
		return err
	}
	defer in.Gate.Leave()

	ring := in.Ring()
	if ring == nil || in.Store.Damaged() {
		return fault.New(fault.Unavailable, "the node has no layout yet, or its block index is being repaired")
	}
	hashes = slices.DeleteFunc(hashes, func(h object.Hash) bool { return ring.StandsBy(layout.OfHash(h, ring.Bits), in.Self) })
	return in.Store.RecordMissing(ctx, []blockapi.Owner{blockapi.Owner(owner)}, hashes)
}

// BlockOwners implements nodeapi.LossInspector. The cursor is the id of the last owner.
func (in *Inspector) BlockOwners(_ context.Context, cursor []byte) (page nodeapi.LostPage, err error) {
	if err := in.Gate.Enter(); err != nil {
		return page, err
	}
	defer in.Gate.Leave()

	var last index.OwnerID
	copy(last[:], cursor)
	owners, err := in.Store.Inventory.Owners(last, lostPageOwners)
	for _, owner := range owners {
		page.References = append(page.References, nodeapi.LostReference{Bucket: owner.Bucket, Key: owner.Key, Content: owner.Version})
		last = index.IDOf(owner.Owner)
	}
	if len(owners) == lostPageOwners {
		page.Next = last[:]
	}
	return page, err
}
