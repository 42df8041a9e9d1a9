// Package loss finds, reports and purges the blocks that no replica can read, and protects blocks
// while the metadata may have lost rows.
package loss

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/gate"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

// A block is missing if this node has no intact copy, and lost if no other replica has one either.
// The list of lost data is not stored: it is derived from the missing blocks, the other replicas and
// the metadata, so it shrinks as soon as an object is restored, replaced or deleted.

const (
	// lostPageOwners is the number of references after which a page ends.
	lostPageOwners = 128
	// lostOwnersBytes bounds the references of one block in a page.
	lostOwnersBytes = 16 << 10
)

// Network reaches the other block nodes. *blockrpc.Client implements it.
type Network interface {
	Fetch(ctx context.Context, epoch uint64, from []object.NodeID, h object.Hash) (blockapi.Block, error)
	Recycle(data []byte)
	Release(ctx context.Context, all ...blockapi.Released)
}

// Inspector lists and purges the lost blocks of one node. It is safe for concurrent use.
type Inspector struct {
	Self    object.NodeID
	Store   *store.Store
	Gate    *gate.Gate
	Network Network
	// Ring returns the current ring, or nil.
	Ring func() *layout.Ring
	// Replicated reports whether other nodes store a leaf too.
	Replicated func(blockapi.Leaf) bool
	// LossRecorded reports whether the metadata may lack writes.
	LossRecorded func() bool
	// Verifier, Rows and Purger are nil on a node without access to the metadata.
	Verifier blockapi.Verifier
	Rows     metaapi.Rows
	Purger   blockapi.Purger
	Now      func() time.Time
}

// LostBlocks returns a page of the live references to lost blocks. The cursor is the last block's
// hash, or a position of Peer.List, which begins with the hash, if that block has more references.
func (in *Inspector) LostBlocks(ctx context.Context, cursor []byte) (page nodeapi.LostPage, err error) {
	if err := in.Gate.Enter(); err != nil {
		return page, err
	}
	defer in.Gate.Leave()

	entries, next, err := in.missingPage(ctx, cursor)
	if err == nil {
		entries, err = in.withoutReplica(ctx, entries)
	}
	if err != nil {
		return page, err
	}

	var owners []blockapi.Owner
	blockOf := map[blockapi.Owner]object.Hash{}
	for _, e := range entries {
		for _, owner := range e.Owners {
			if _, seen := blockOf[owner]; !seen {
				owners = append(owners, owner)
				blockOf[owner] = e.Hash
			}
		}
	}

	judged := in.Referenced(ctx, owners)
	page.Next = next
	for i, owner := range owners {
		if judged[i].Verdict != blockapi.Dead { // without a verdict it may be needed
			page.References = append(page.References, nodeapi.LostReference{Bucket: owner.Bucket, Key: owner.Key, Content: owner.Version, Block: blockOf[owner]})
		}
	}
	return page, nil
}

// Referenced checks which owners the metadata refers to. While a loss is recorded, the collector's
// verifier cannot tell, because it also calls deleted owners alive.
func (in *Inspector) Referenced(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	switch {
	case in.Verifier == nil, len(owners) == 0:
		return make([]blockapi.Judged, len(owners))
	case in.Rows != nil && in.LossRecorded():
		return versions.NewVerifier(in.Rows, in.Now).Inspect(ctx, owners)
	}
	return in.Verifier.VerifyMany(ctx, owners)
}

// missingPage lists this node's missing blocks with their owners.
func (in *Inspector) missingPage(ctx context.Context, cursor []byte) (entries []blockapi.Entry, next []byte, err error) {
	var last object.Hash
	copy(last[:], cursor)
	hashes, err := in.Store.Inventory.Missing(last, lostPageOwners)
	if err != nil {
		return nil, nil, err
	}

	var position []byte
	if len(cursor) > len(last) {
		hashes = slices.Insert(hashes, 0, last)
		position = cursor
	}

	owners := 0
	for _, h := range hashes {
		page, err := in.Store.Peer.List(ctx, blockapi.Listing{Span: blockapi.One(h), After: position, Bytes: lostOwnersBytes})
		entries = append(entries, page.Entries...)
		if err != nil || page.Next != nil {
			return entries, page.Next, err
		}
		for _, e := range page.Entries {
			owners += len(e.Owners)
		}
		position, next = nil, h[:]
		if owners >= lostPageOwners {
			break
		}
	}
	return entries, next, nil
}

// withoutReplica returns the missing blocks that no other replica can read. Errors: Unavailable if
// a replica that may have one of them does not answer.
func (in *Inspector) withoutReplica(ctx context.Context, missing []blockapi.Entry) (lost []blockapi.Entry, err error) {
	for _, e := range missing {
		// Resync tries the other replicas first, so that refilling a disk fetches no block twice.
		failed, err := in.Store.Resync.ResyncFailed(e.Hash)
		if err != nil {
			return nil, err
		}
		if !failed && in.Replicated(blockapi.LeafOf(e.Hash)) {
			continue
		}

		switch needed, err := in.lost(ctx, e.Hash); {
		case fault.Is(err, fault.Conflict): // a replica can read it
		case err != nil:
			return nil, err
		case needed:
			lost = append(lost, e)
		}
	}
	return lost, nil
}
