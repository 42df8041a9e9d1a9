package nodeapi

import (
	"bytes"
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// BlockState describes a block's entry in the index of one node.
type BlockState int

// The states of a block. The values are sent between processes.
const (
	// BlockUnknown means that the node has neither an intact copy nor the owner's reference.
	BlockUnknown BlockState = iota
	// BlockMissing means that the node has the owner's reference, but no intact copy.
	BlockMissing
	// BlockStored means that the node has the reference, and a copy without a known defect.
	BlockStored
	// BlockUnreferenced means that the node has such a copy only for other owners.
	BlockUnreferenced
)

// OwnerRef is the wire form of blockapi.Owner.
type OwnerRef struct {
	Bucket   object.BucketID   `json:"bucket"`
	Key      string            `json:"key"`
	Version  object.VersionID  `json:"version"`
	Manifest object.ManifestID `json:"manifest"`
	Part     int32             `json:"part"`
}

// MaxBlockStates bounds the hashes in one call of BlockStates.
const MaxBlockStates = 512

// LossInspector is the part of a block node that helps to name lost objects. It is safe for
// concurrent use.
type LossInspector interface {
	// LostBlocks is described at Remote.LostBlocks.
	LostBlocks(ctx context.Context, cursor []byte) (LostPage, error)
	// BlockStates returns the state of each block, from the index alone.
	BlockStates(ctx context.Context, owner OwnerRef, hashes []object.Hash) ([]BlockState, error)
	// RecordMissing adds the owner to blocks that belong on the node, and records the unknown ones as
	// missing. Release 1.3 ignores the request.
	RecordMissing(ctx context.Context, owner OwnerRef, hashes []object.Hash) error
	// BlockOwners lists the owners of all blocks, without hashes. The first cursor is empty.
	BlockOwners(ctx context.Context, cursor []byte) (LostPage, error)
}

// lossQuery is a request of BlockStates, RecordMissing or, without hashes, BlockOwners. All use the
// subject of LostBlocks, for which existing NATS users have permission.
type lossQuery struct {
	Owner   OwnerRef      `json:"owner,omitzero"`
	Hashes  []object.Hash `json:"hashes,omitempty"`
	Cursor  []byte        `json:"cursor,omitempty"`
	Missing bool          `json:"missing,omitempty"`
}

// ServeLossInspector answers the methods of LossInspector.
func ServeLossInspector(srv rpc.Server, service string, self object.NodeID, node LossInspector) (stop func(), err error) {
	lost := handler(node.LostBlocks)
	others := handler(func(ctx context.Context, q lossQuery) (any, error) {
		if len(q.Hashes) > MaxBlockStates {
			return nil, fault.New(fault.Invalid, "name at most %d blocks, not %d", MaxBlockStates, len(q.Hashes))
		}
		if q.Missing {
			return []BlockState{}, node.RecordMissing(ctx, q.Owner, q.Hashes)
		}
		if len(q.Hashes) > 0 {
			return node.BlockStates(ctx, q.Owner, q.Hashes)
		}
		return node.BlockOwners(ctx, q.Cursor)
	})

	return serve(srv, service, self, offer{opLostBlocks, func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
		if bytes.HasPrefix(m.Head, []byte("{")) {
			return others(ctx, m)
		}
		return lost(ctx, m)
	}})
}

// BlockStates implements LossInspector, for 1 to MaxBlockStates hashes.
func (r Remote) BlockStates(ctx context.Context, owner OwnerRef, hashes []object.Hash) ([]BlockState, error) {
	states, err := query[[]BlockState](ctx, r, opLostBlocks, lossQuery{Owner: owner, Hashes: hashes})
	if err == nil && len(states) != len(hashes) {
		return nil, fault.New(fault.Internal, "node %s returned %d states for %d blocks", r.Node, len(states), len(hashes))
	}
	return states, err
}

// RecordMissing implements LossInspector, for 1 to MaxBlockStates hashes.
func (r Remote) RecordMissing(ctx context.Context, owner OwnerRef, hashes []object.Hash) error {
	_, err := query[[]BlockState](ctx, r, opLostBlocks, lossQuery{Owner: owner, Hashes: hashes, Missing: true})
	return err
}

// BlockOwners implements LossInspector.
func (r Remote) BlockOwners(ctx context.Context, cursor []byte) (LostPage, error) {
	return query[LostPage](ctx, r, opLostBlocks, lossQuery{Cursor: cursor})
}
