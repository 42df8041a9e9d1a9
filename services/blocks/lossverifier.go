package blocks

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// lossVerifier keeps the blocks of versions that only given-up metadata nodes may know: see
// catalog.Loss. It does not pass such owners on, because the next verifier would write a tombstone
// that looks like a client's deletion.
type lossVerifier struct {
	next  blockapi.Verifier
	rows  metaapi.Rows
	state Control
	now   func() time.Time
}

func (v lossVerifier) Verify(ctx context.Context, o blockapi.Owner) (blockapi.Verdict, error) {
	j := v.VerifyMany(ctx, []blockapi.Owner{o})[0]
	return j.Verdict, j.Err
}

func (v lossVerifier) VerifyMany(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.verify(ctx, owners, false)
}

func (v lossVerifier) VerifyReleased(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.verify(ctx, owners, true)
}

func (v lossVerifier) verify(ctx context.Context, owners []blockapi.Owner, released bool) []blockapi.Judged {
	next := v.next.VerifyMany
	if r, ok := v.next.(blockapi.ReleaseVerifier); ok && released {
		next = r.VerifyReleased
	}
	open := v.state.View().Layout.OpenLoss()
	if open == nil {
		// A request that waits for a quorum must not continue on the survivors of a recovery.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go v.cancelOnLoss(ctx, cancel)
		return next(ctx, owners)
	}

	keys := make([]metaapi.RowKey, len(owners))
	for i, o := range owners {
		keys[i] = record.ObjectKey(o.Bucket, o.Key)
	}

	judged := make([]blockapi.Judged, len(owners))
	var passed []blockapi.Owner
	var positions []int
	for i, row := range v.rows.GetMany(ctx, keys) {
		// A write since the loss replaces a lost version, unless the object has a history.
		versioned := row.Value != nil && metaapi.HasPast(row.Value.Head)
		undated := row.Op.InFuture(v.now()) // so the write may precede the loss
		switch {
		case row.Err != nil:
			judged[i].Err = row.Err
		case row.Op.Time < open.At.UnixMicro(), (versioned || undated) && !released:
			judged[i].Verdict = blockapi.Alive
		default:
			passed = append(passed, owners[i])
			positions = append(positions, i)
		}
	}

	for i, j := range next(ctx, passed) {
		judged[positions[i]] = j
	}
	return judged
}

func (v lossVerifier) cancelOnLoss(ctx context.Context, cancel context.CancelFunc) {
	for ctx.Err() == nil {
		changed := v.state.Changed()
		if v.state.View().Layout.OpenLoss() != nil {
			cancel()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}
