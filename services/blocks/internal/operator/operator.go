// Package operator answers the requests of operators to a block node: repairs, block errors and
// statistics.
package operator

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/blocks/internal/gate"
	"hangar.example/hangar.git/services/blocks/internal/loss"
	"hangar.example/hangar.git/services/blocks/internal/resync"
	"hangar.example/hangar.git/services/blocks/internal/scrub"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// maxListed bounds the errors and the owners that are shown.
	maxListed = 1000
	// maxAsked bounds the owners of a block whose life is asked about.
	maxAsked = 64
)

// Operator is what the node offers operators. Its requests are counted by the
// gate, as all others.
type Operator struct {
	*work.Set
	Gate     *gate.Gate
	Store    *store.Store
	Resync   *resync.Worker
	Comparer *resync.Comparer
	Tasks    *scrub.Tasks
	Loss     *loss.Inspector
}

var (
	_ nodeapi.Operator      = (*Operator)(nil)
	_ nodeapi.BlockOperator = (*Operator)(nil)
	_ nodeapi.Counter       = (*Operator)(nil)
)

// Repair implements nodeapi.Operator.
func (o *Operator) Repair(_ context.Context, r nodeapi.Repair) error {
	if err := o.Gate.Enter(); err != nil {
		return err
	}
	defer o.Gate.Leave()
	return o.Tasks.Repair(r)
}

// Snapshot implements nodeapi.Operator. What a block node knows besides the
// blocks it can learn again: from its replicas.
func (o *Operator) Snapshot(context.Context) error {
	return fault.New(fault.NotImplemented, "the block service stores no object metadata")
}

// BlockErrors implements nodeapi.BlockOperator.
func (o *Operator) BlockErrors(context.Context) ([]nodeapi.BlockError, error) {
	if err := o.Gate.Enter(); err != nil {
		return nil, err
	}
	defer o.Gate.Leave()
	failures, err := o.Resync.Failures(object.Hash{}, maxListed)
	if err != nil {
		return nil, err
	}
	list := make([]nodeapi.BlockError, len(failures))
	for i, f := range failures {
		known, err := o.Store.Inventory.Describe(f.Hash, 0)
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

// theBlock finds the only block with the given hash prefix.
func (o *Operator) theBlock(beginning string) (object.Hash, error) {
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
	found, err := o.Store.Inventory.Blocks(h, enough)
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
func (o *Operator) BlockInfo(ctx context.Context, hash string) (nodeapi.BlockInfo, error) {
	if err := o.Gate.Enter(); err != nil {
		return nodeapi.BlockInfo{}, err
	}
	defer o.Gate.Leave()
	h, err := o.theBlock(hash)
	if err != nil {
		return nodeapi.BlockInfo{}, err
	}
	known, err := o.Store.Inventory.Describe(h, maxListed)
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
			b.Dead = o.Loss.Referenced(ctx, known.Owners[i:i+1])[0].Verdict == blockapi.Dead
		}
		info.Owners = append(info.Owners, b)
	}
	return info, nil
}

// RetryBlocks implements nodeapi.BlockOperator.
func (o *Operator) RetryBlocks(ctx context.Context, hashes []object.Hash) (int64, error) {
	if err := o.Gate.Enter(); err != nil {
		return 0, err
	}
	defer o.Gate.Leave()
	n, err := o.Resync.Retry(ctx, hashes...)
	return int64(n), err
}

// PurgeBlocks implements nodeapi.BlockOperator.
func (o *Operator) PurgeBlocks(ctx context.Context, hashes []object.Hash) (nodeapi.Purged, error) {
	return o.Loss.PurgeBlocks(ctx, hashes)
}
