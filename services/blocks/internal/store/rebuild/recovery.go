package rebuild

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
	if err := rb.storage.Committer.Update(ctx, func(tx *kv.Tx) error { index.SetDetached(tx, nil); return nil }); err != nil {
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
			err := rb.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
				missing, err := index.Refer(tx, rb.storage.Touch(o), some)
				for _, h := range missing {
					if err == nil && sole != nil && sole(blockapi.LeafOf(h)) {
						rb.inventory.SetGaps(true)
						err = index.ReferMissing(tx, rb.storage.Touch(o), h)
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
