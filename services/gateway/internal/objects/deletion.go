package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Delete implements Store.
func (s *deleter) Delete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error) {
	defer s.fence.writes.Enter().Leave() // before the bucket's versioning state is read

	d := pendingDeletion{Deletion: &Deletion{Targets: []Location{at}, If: cond}, s: s}
	write, err := d.plan(ctx)
	if err != nil {
		return Deleted{}, err
	}

	var written metaapi.Changed
	written.Written, written.Err = write.Apply(ctx, &s.committer.rows)
	d.cleanUp(ctx, written, &s.committer.internal.rows)
	result := d.finish(ctx, written)[0]
	return Deleted{VersionID: result.VersionID, Marker: result.Marker}, result.Err
}

// pendingDeletion is the state of a Deletion between its steps. Delete takes one through
// them, and DeleteMany a batch.
type pendingDeletion struct {
	*Deletion
	s     *deleter
	index int // in the arguments of DeleteMany

	// row is set if the object's row is deleted as a whole. Otherwise the remaining fields are used.
	row *replacement

	removal *removal
	change  *versionChange
	outcome versions.Outcome
	err     error
}

// plan returns the write of the object's row.
func (d *pendingDeletion) plan(ctx context.Context) (write metaapi.Change, err error) {
	at := d.Targets[0]
	if err := checkKey(at.Key); err != nil {
		return write, err
	}

	switch mode := d.s.versioning(at.Bucket); {
	case len(d.Targets) > 1:
		d.removal = d.s.versionsRemoval(ctx, d.Targets, d.If.Bypass)
	case deletesRow(at, mode):
		if d.row, err = d.s.committer.planReplacement(ctx, at, nil, object.VersionID{}, d.If); err != nil {
			return write, err
		}
		return d.row.write, nil
	default:
		d.removal = d.s.removalOf(at, d.If, mode)
	}

	d.change = d.s.committer.planChange(ctx, d.removal.at, d.removal.decide)
	return d.change.write(), nil
}

// cleanUp determines the outcome of a change to versions, and writes its cleanup to the given rows.
func (d *pendingDeletion) cleanUp(ctx context.Context, written metaapi.Changed, cleanup metaapi.Rows) {
	if d.row != nil {
		return
	}
	d.outcome, d.err = d.change.update.Finish(written)
	if d.err == nil {
		d.change.cleanUp(ctx, cleanup, d.outcome)
	}
}

// finish announces the deletion, and returns the result of each target.
func (d *pendingDeletion) finish(ctx context.Context, written metaapi.Changed) []Deleted {
	if d.row != nil {
		return d.finishRow(ctx, written)
	}
	if d.err != nil {
		return d.s.finishRemoval(ctx, d.removal, translateVersionError(d.removal.at, d.err))
	}
	return d.s.finishRemoval(ctx, d.removal, d.change.announce(ctx, d.outcome))
}

// finishRow finishes the deletion of a whole row. If versioning was enabled meanwhile, it deletes
// the latest version instead.
func (d *pendingDeletion) finishRow(ctx context.Context, written metaapi.Changed) []Deleted {
	err := d.row.finish(ctx, written)
	if !errors.Is(err, errGuarded) {
		return []Deleted{{Err: err}}
	}

	at := d.Targets[0]
	r := d.s.latestRemoval(at, d.If, d.s.versioning(at.Bucket))
	return d.s.finishRemoval(ctx, r, d.s.committer.change(ctx, at, r.decide))
}
