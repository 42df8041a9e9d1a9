package loss

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Control provides the control state. *control.Mirror implements it.
type Control interface {
	// View returns the current control state.
	View() *control.View
	// Changed is closed when the layout next changes.
	Changed() <-chan struct{}
}

// NewVerifier wraps next, so that garbage collection keeps the blocks that a recovery may still need.
func NewVerifier(next blockapi.Verifier, rows metaapi.Rows, state Control, now func() time.Time) blockapi.Verifier {
	return verifier{next, rows, state, now}
}

// verifier keeps the blocks of versions that only given-up metadata nodes may know: see
// catalog.Loss. It does not pass such owners on, because the next verifier would write a tombstone
// that looks like a client's deletion.
//
// A deletion hint makes no difference, because its sender also lacks the lost rows. For example, the
// store may have missed the completion of an aborted upload, or a rewind that reuses a deleted version's
// content. Only the operator can accept that risk: see catalog.Loss.FreeDeleted.
type verifier struct {
	next  blockapi.Verifier
	rows  metaapi.Rows
	state Control
	now   func() time.Time
}

func (v verifier) Verify(ctx context.Context, o blockapi.Owner) (blockapi.Verdict, error) {
	j := v.VerifyMany(ctx, []blockapi.Owner{o})[0]
	return j.Verdict, j.Err
}

func (v verifier) VerifyMany(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.verify(ctx, owners, false, v.next.VerifyMany)
}

func (v verifier) VerifyReleased(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	if next, ok := v.next.(blockapi.ReleaseVerifier); ok {
		return v.verify(ctx, owners, true, next.VerifyReleased)
	}
	return v.verify(ctx, owners, true, v.next.VerifyMany)
}

type verifyFunc func(context.Context, []blockapi.Owner) []blockapi.Judged

func (v verifier) verify(ctx context.Context, owners []blockapi.Owner, hinted bool, next verifyFunc) []blockapi.Judged {
	open := v.state.View().Layout.OpenLoss()
	loss := open.Latest()

	// A request that waits for a quorum must not continue on the survivors of a recovery.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go v.cancelOnLossAfter(ctx, loss, cancel)

	if loss.IsZero() {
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
		replaced, err := v.replacedSince(loss, hinted && open.FreeDeleted, owners[i].Bucket, row)
		switch {
		case err != nil:
			judged[i].Err = err
		case !replaced:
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

// replacedSince reports whether an object without versioning was overwritten or deleted after the loss.
// In every other case, a merge may restore a lost version of it. With consent, any write after the loss
// suffices. An older row does not, because the next verifier would make it look like a later write.
func (v verifier) replacedSince(loss time.Time, consent bool, id object.BucketID, row metaapi.Got) (bool, error) {
	bucket := v.state.View().Bucket(id)
	switch {
	case row.Err != nil:
		return false, row.Err
	case row.Op.Time < loss.UnixMicro(), row.Op.InFuture(v.now()): // a future tag may precede the loss
		return false, nil
	case consent:
		return true, nil
	case bucket == nil, bucket.Versioning != setting.Unversioned: // a merge can revive a deleted bucket
		return false, nil
	case row.Value == nil:
		return true, nil
	}

	// Changing the tags or the encryption rewrites the row, but replaces no version.
	head, err := record.DecodeObjectHead(row.Value.Head)
	return err == nil && !head.Named && int64(head.WrittenMicros()) >= loss.UnixMicro(), err
}

// latestLoss returns zero unless a loss is recorded.
func (v verifier) latestLoss() time.Time { return v.state.View().Layout.OpenLoss().Latest() }

func (v verifier) cancelOnLossAfter(ctx context.Context, known time.Time, cancel context.CancelFunc) {
	for ctx.Err() == nil {
		changed := v.state.Changed()
		if v.latestLoss().After(known) {
			cancel()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}
