package blockstream

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// A claim is a metadata row that protects the blocks of an unfinished write from garbage
// collection. Nothing else references the blocks until the object's row is committed. Short writes
// need no claim, because the block service keeps new blocks for a grace period.

// StallLimit is the longest interval between two renewals of a writer's claim on its blocks, as a
// multiple of Config.ClaimAfter. A writer that stalls for longer fails.
const StallLimit = 5

// ClaimLife is how long a claim protects blocks from garbage collection. Block nodes check the
// expiry with their own clocks, which must not be ahead by ClaimLife minus the longest renewal
// interval (see StallLimit). A claim that outlives its writer only delays the reclamation of space.
const ClaimLife = 48 * time.Hour

// Claim writes or renews the row that protects the blocks of the manifest o from garbage
// collection.
func (p *Pipeline) Claim(ctx context.Context, o blockapi.Owner) error {
	c := record.Claim{Until: p.cfg.Now().Add(ClaimLife)}
	_, err := p.rows.Put(ctx, record.ClaimKey(o.Bucket, o.Key, o.Manifest), &metaapi.Value{Head: c.Append(nil)})
	return err
}

// Unclaim deletes the row that protects the blocks of the manifest o from garbage collection.
func (p *Pipeline) Unclaim(ctx context.Context, o blockapi.Owner) error {
	_, err := p.rows.Put(ctx, record.ClaimKey(o.Bucket, o.Key, o.Manifest), nil)
	return err
}

// RenewClaim rewrites the row that protects the writer's blocks, if a renewal is due. RenewClaim
// fails if the writer has stalled for so long that its blocks may have been garbage collected.
func (w *Writer) RenewClaim() error {
	w.claimMu.Lock()
	defer w.claimMu.Unlock()

	now := w.p.cfg.Now()
	switch idle := now.Sub(w.renewed); {
	case idle < w.p.cfg.ClaimAfter:
		return nil
	case idle > StallLimit*w.p.cfg.ClaimAfter:
		return fault.New(fault.Unavailable, "the upload stalled: no block was completed in %s", idle)
	}

	w.claimed = true // a write that fails may still take effect
	if err := w.p.Claim(w.ctx, w.owner); err != nil {
		return w.failure(err)
	}
	w.renewed = now
	return nil
}

// renewPeriodically renews the writer's claim on its blocks whenever claimTimer fires, until the
// writer stops. A failed renewal is retried at the next tick, and Finish checks the claim before
// reporting success.
func (w *Writer) renewPeriodically() {
	if w.ctx.Err() != nil {
		return
	}
	if err := w.RenewClaim(); err != nil {
		w.p.log.DebugContext(w.ctx, "cannot renew the claim of an upload", "error", err)
	}
	w.claimMu.Lock()
	defer w.claimMu.Unlock()
	if w.ctx.Err() == nil {
		w.claimTimer.Reset(w.p.cfg.ClaimAfter)
	}
}
