package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// replacement is a write of an object's whole row in an unversioned bucket. The caller applies the
// field write, alone or in a batch, and passes the result to finish.
type replacement struct {
	s        *committer
	recorder *changeRecorder
	version  object.VersionID
	scope    metaapi.Scope
	write    metaapi.Change
}

// planReplacement takes the arguments of replace. The write is blind unless a precondition or a
// policy depends on the current row.
func (s *committer) planReplacement(ctx context.Context, at Location, value *metaapi.Value, version object.VersionID, cond WriteConditions) (*replacement, error) {
	r := &replacement{s: s, recorder: s.newChangeRecorder(ctx, at), version: version}
	if err := r.recorder.Replaces(value); err != nil {
		return nil, err
	}

	r.scope = r.recorder.scope()
	r.write = metaapi.Change{Key: record.ObjectKey(at.Bucket, at.Key), Value: value, Scope: &r.scope}
	r.write.Blind = cond.IsZero() && s.checkBlind(at) == nil
	if !r.write.Blind {
		r.makeConditional(ctx, cond)
	} else if r.scope.Admission != nil {
		r.scope.Admission = &blindAdmission{r.scope.Admission, s, at}
	}
	return r, nil
}

// makeConditional makes the write check the row that it replaces.
func (r *replacement) makeConditional(ctx context.Context, cond WriteConditions) {
	at := r.recorder.at
	r.scope = r.recorder.scope()
	r.write.Blind = false
	r.write.Decide = func(current metaapi.Row) (*metaapi.Value, error) {
		if r.s.versioning(at.Bucket) != Unversioned {
			return nil, errGuarded
		}
		if err := r.s.checker.authorizeRow(ctx, at, current); err != nil {
			return nil, err
		}
		return r.write.Value, r.s.checker.check(cond, at.Key, current)
	}
}

// finish releases the replaced content and announces the change. Errors: errGuarded, with nothing
// written.
func (r *replacement) finish(ctx context.Context, result metaapi.Changed) error {
	if r.write.Blind && errors.Is(result.Err, errNeedsCheck) {
		r.makeConditional(ctx, WriteConditions{})
		result.Written, result.Err = r.write.Apply(ctx, &r.s.rows)
	}
	if result.Err != nil {
		return result.Err
	}

	r.s.collector.replaced(r.recorder.at, r.version, result.Written)
	return r.recorder.committed(ctx, result.Tag, func(late *events.Teller) error { return late.Replaces(r.write.Value) })
}

// errGuarded aborts a write that does not read the object's row, if the bucket has left the state
// Unversioned since the write began.
var errGuarded = fault.New(fault.Unavailable, "versioning was enabled on the bucket during the request")

// errNeedsCheck aborts a write that does not read the object's row, if a policy depends on the tags
// in that row.
var errNeedsCheck = fault.New(fault.Unavailable, "a policy began to depend on the object's tags during the request")

// checkBlind returns errGuarded or errNeedsCheck if a write must read the row that it replaces.
func (s *committer) checkBlind(at Location) error {
	if s.versioning(at.Bucket) != Unversioned {
		return errGuarded
	}
	if at.needsCheck() {
		return errNeedsCheck
	}
	return nil
}

// blindAdmission is the authorization of a blind write, which does not read the row that it
// replaces. The authorization is valid only while checkBlind passes, so a gateway that was
// partitioned while versioning was being enabled cannot complete the write.
type blindAdmission struct {
	metaapi.Admission
	s  *committer
	at Location
}

// Current implements metaapi.Admission.
func (u *blindAdmission) Current(ctx context.Context, atLeast uint64) (uint64, error) {
	revision, err := u.Admission.Current(ctx, atLeast)
	if err == nil {
		err = u.s.checkBlind(u.at)
	}
	return revision, err
}
