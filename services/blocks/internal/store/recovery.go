package store

import (
	"context"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Rebuilder restores the lost entries of a corrupt index, from the segment files and the metadata.
type Rebuilder struct {
	*storage
	auditor   *Auditor
	inventory *Inventory
}

// PrepareDamagedIndex makes an index that has lost entries ready for Open. The function restores
// the entry that ties the index to its segment files. If the node's stored clock was lost, the
// clock is derived from the manifests' last update times. Every partition is marked as incomplete
// until the node has compared the partition with all other replicas.
func PrepareDamagedIndex(idx kv.Store) error {
	var b kv.Batch
	err := idx.View(func(r kv.Reader) error {
		if _, found, err := index.Mark(r, markClaimed); err != nil || !found {
			index.SetMark(&b, markClaimed, nil)
		}

		held, err := index.Memberships(r)
		for p, m := range held {
			if m.Complete {
				m.Complete = false
				index.SetMembership(&b, p, m)
			}
		}

		if _, found, missing := index.Mark(r, markClock); err != nil || missing == nil && found {
			return err
		}
		last, err := index.LastTouched(r)
		index.SetMark(&b, markClock, encodeTime(last))
		return err
	})
	if err != nil || len(b.Ops()) == 0 {
		return err
	}
	return idx.Commit(&b)
}

// Lost describes the damage to a block index, and the sources from which the index can be repaired.
type Lost struct {
	// Key reports whether the entry with the given key may have been lost.
	Key func(key []byte) bool
	// RolledBack is true if the whole index has reverted to an earlier state, so that its entries may
	// be outdated.
	RolledBack bool
	// Replicated reports whether other nodes also store a leaf (a range of block hashes). The
	// references to the blocks of a replicated leaf can be recovered from the other nodes.
	Replicated func(blockapi.Leaf) bool
	// Sole, unless nil, reports whether this node is the only replica of a leaf.
	Sole func(blockapi.Leaf) bool
	// Census, unless nil, lists block references from the metadata, for the ranges of block hashes
	// that no other node stores.
	Census blockapi.Census
}

// Reindex completes an index repair after Search. Reindex restores references from the metadata if
// some blocks have no other replica, handles missing segment files, and recomputes all counters.
// Garbage collection and compaction must not run until Reindex has succeeded.
func (rb *Rebuilder) Reindex(ctx context.Context, lost Lost, rest Rest) error {
	alone := false
	for leaf := 0; leaf <= math.MaxUint16 && !alone; leaf++ {
		alone = !lost.Replicated(blockapi.Leaf(leaf))
	}
	if alone && lost.Census != nil {
		if err := lost.Census.Owners(ctx, rb.restoreReferences(ctx, lost.Sole, rest)); err != nil {
			return fault.Wrap(fault.KindOf(err), err, "cannot list the owners of blocks from the metadata")
		}
	}

	// Search could not scan the detached directories, so each needs a rebuild when it returns.
	if err := rb.committer.Update(ctx, func(tx *kv.Tx) error { index.SetDetached(tx, nil); return nil }); err != nil {
		return err
	}
	if err := rb.handleMissingFiles(ctx, rest); err != nil {
		return err
	}

	for leaf := blockapi.Leaf(0); ; leaf++ {
		next, found, err := rb.auditor.NextLeaf(leaf)
		if err != nil {
			return err
		}
		if !found {
			break
		}
		if _, err := rb.auditor.Recount(ctx, next, lost.Replicated(next)); err != nil {
			return err
		}

		if leaf = next; leaf == math.MaxUint16 {
			break
		}
	}
	_, err := rb.auditor.RecountLive(ctx, rest)
	return err
}

// restoreReferences returns a callback for Lost.Census that restores a manifest's references to the
// blocks on this node. A block that only this node can have, and does not, is recorded as missing.
func (rb *Rebuilder) restoreReferences(ctx context.Context, sole func(blockapi.Leaf) bool, rest Rest) func(blockapi.Owner, []object.Hash) error {
	return func(o blockapi.Owner, hashes []object.Hash) error {
		began := time.Now()
		for some := range slices.Chunk(hashes, index.MaxChange/2) {
			err := rb.committer.Update(ctx, func(tx *kv.Tx) error {
				missing, err := index.Refer(tx, rb.touch(o), some)
				for _, h := range missing {
					if err == nil && sole != nil && sole(blockapi.LeafOf(h)) {
						rb.inventory.gaps.Store(true)
						err = index.ReferMissing(tx, rb.touch(o), h)
					}
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		return rest(ctx, time.Since(began))
	}
}
