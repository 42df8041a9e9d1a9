package blocks

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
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

// LostBlocks returns a page of the live references to lost blocks. The cursor is the last block's
// hash, or a position of Peer.List, which begins with the hash, if that block has more references.
func (o *operator) LostBlocks(ctx context.Context, cursor []byte) (page nodeapi.LostPage, err error) {
	if err := o.gate.enter(); err != nil {
		return page, err
	}
	defer o.gate.leave()

	entries, next, err := o.missingPage(ctx, cursor)
	if err == nil {
		entries, err = o.withoutReplica(ctx, entries)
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

	judged := o.service.referenced(ctx, owners)
	page.Next = next
	for i, owner := range owners {
		if judged[i].Verdict != blockapi.Dead { // without a verdict it may be needed
			page.References = append(page.References, nodeapi.LostReference{Bucket: owner.Bucket, Key: owner.Key, Content: owner.Version, Block: blockOf[owner]})
		}
	}
	return page, nil
}

// referenced checks which owners the metadata refers to. While a loss is recorded, the collector's
// verifier cannot tell, because it also calls deleted owners alive.
func (s *Service) referenced(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	switch {
	case s.deps.Verifier == nil, len(owners) == 0:
		return make([]blockapi.Judged, len(owners))
	case s.deps.Rows != nil && s.lossRecorded():
		return versions.NewVerifier(s.deps.Rows, s.deps.Now).Inspect(ctx, owners)
	}
	return s.deps.Verifier.VerifyMany(ctx, owners)
}

func (s *Service) lossRecorded() bool { return s.deps.Control.View().Layout.OpenLoss() != nil }

// missingPage lists this node's missing blocks with their owners.
func (o *operator) missingPage(ctx context.Context, cursor []byte) (entries []blockapi.Entry, next []byte, err error) {
	var last object.Hash
	copy(last[:], cursor)
	hashes, err := o.store.Inventory.Missing(last, lostPageOwners)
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
		page, err := o.store.Peer.List(ctx, blockapi.Listing{Span: blockapi.One(h), After: position, Bytes: lostOwnersBytes})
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
func (o *operator) withoutReplica(ctx context.Context, missing []blockapi.Entry) (lost []blockapi.Entry, err error) {
	for _, e := range missing {
		// Resync tries the other replicas first, so that refilling a disk fetches no block twice.
		failed, err := o.store.Resync.ResyncFailed(e.Hash)
		if err != nil {
			return nil, err
		}
		if !failed && o.service.held(blockapi.LeafOf(e.Hash)) {
			continue
		}

		switch needed, err := o.lost(ctx, e.Hash); {
		case fault.Is(err, fault.Conflict): // a replica can read it
		case err != nil:
			return nil, err
		case needed:
			lost = append(lost, e)
		}
	}
	return lost, nil
}
