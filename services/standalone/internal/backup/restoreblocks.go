package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// claimThreshold is the object size from which a restore writes a temporary row (record.Claim)
	// that protects the object's blocks from garbage collection. Restoring a large object may take so
	// long that garbage collection would delete the first blocks before the object's row is written.
	claimThreshold = 64 << 20
	// claimTTL is how long a record.Claim protects an object's blocks from garbage collection if the
	// restore is interrupted before the object is complete.
	claimTTL = 30 * 24 * time.Hour
	// referenceBatch is the number of blocks in one ReferenceBlocks request.
	referenceBatch = 64
)

// sendBlocks restores the blocks and manifests of an object. It returns the claims that protect them,
// which the caller ends once the object's row is written.
func (r *restoreRun) sendBlocks(ctx context.Context, size int64, lists []list) (claims []adminapi.Row, err error) {
	if size >= claimThreshold {
		claim := record.Claim{Until: simtime.Now().Add(claimTTL)}.Append(nil)
		for i := range lists {
			o := &lists[i].owner
			key := record.ClaimKey(o.Bucket, o.Key, o.Manifest)
			claims = append(claims, adminapi.Row{
				RowName: adminapi.RowName{Table: uint8(key.Table), Bucket: key.Bucket, Key: []byte(key.Key), Sub: []byte(key.Sub)},
				Head:    claim,
			})
		}
		if _, err := r.to.write(ctx, true, claims...); err != nil {
			return nil, err
		}
	}

	if _, err := r.content(ctx, lists); err != nil {
		return nil, err
	}
	return claims, nil
}

// endClaims lets claims expire, because the rows of their objects protect the blocks.
func (r *restoreRun) endClaims(ctx context.Context, claims []adminapi.Row) error {
	over := record.Claim{Until: time.UnixMilli(1)}.Append(nil)
	for i := range claims {
		claims[i].Head = over
	}
	_, err := r.to.write(ctx, true, claims...)
	return err
}

// readable reports whether the store can read all blocks of the given manifests.
func (r *restoreRun) readable(ctx context.Context, lists []list) (bool, error) {
	for i := range lists {
		for p, err := range lists[i].each(ctx, r.to.listPage) {
			if errors.Is(err, errListGone) {
				return false, nil
			}
			if err != nil {
				return false, err
			}
			for some := range slices.Chunk(p.all(), referenceBatch) {
				r.lock.renew(ctx)
				if missing, err := r.to.reference(ctx, lists[i].owner, some); err != nil || len(missing) > 0 {
					return false, err
				}
			}
		}
	}
	return true, nil
}

// content restores the blocks that the store cannot read, and then their manifest rows. The boolean
// result reports whether anything was missing.
func (r *restoreRun) content(ctx context.Context, lists []list) (sent bool, err error) {
	for i := range lists {
		l := &lists[i]
		for p, err := range l.each(ctx, pagesIn(r.from)) {
			if err != nil {
				return sent, err
			}

			some, err := r.blocks(ctx, l.owner, p.all())
			sent = sent || some
			if err != nil {
				return sent, err
			}
			if p.row == nil {
				continue
			}

			outcomes, err := r.to.write(ctx, true, *p.row)
			sent = sent || slices.Contains(outcomes, adminapi.RowWritten)
			if err != nil {
				return sent, err
			}
		}
	}
	return sent, nil
}

// blocks ensures that the store has readable copies of the given blocks, and that the given
// manifest references them. Only the blocks that the store cannot read are sent.
func (r *restoreRun) blocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) (sent bool, err error) {
	for some := range slices.Chunk(hashes, referenceBatch) {
		r.lock.renew(ctx)
		missing, err := r.to.reference(ctx, owner, some)
		if err != nil {
			return sent, err
		}
		if len(missing) == 0 {
			continue
		}

		sent = true
		if err := forEachBlock(ctx, r.slots, missing, func(ctx context.Context, h object.Hash) error { return r.block(ctx, owner, h) }); err != nil {
			return sent, err
		}

		if len(missing) < len(some) { // the failed call may not have referenced the blocks that were present
			if missing, err = r.to.reference(ctx, owner, some); err == nil && len(missing) > 0 {
				err = fmt.Errorf("%d blocks cannot be read although they were written", len(missing))
			}
			if err != nil {
				return sent, err
			}
		}
	}
	return sent, nil
}

func (r *restoreRun) block(ctx context.Context, owner blockapi.Owner, h object.Hash) error {
	plain, err := r.loadBlock(ctx, h)
	if err != nil {
		return err
	}
	return r.to.putBlock(ctx, owner, plain)
}

// loadBlock reads a block from the backup, and counts it as copied.
func (r *restoreRun) loadBlock(ctx context.Context, h object.Hash) ([]byte, error) {
	plain, err := readBlock(ctx, r.from, blockFile(h))
	if err != nil {
		return nil, err
	}
	r.copied.Add(int64(len(plain)))
	return plain, nil
}
