package recovery

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// commit writes the merged object. A client's deletion of an absent version leaves the object's row alone,
// so the compare-and-set cannot notice it. Instead, the merge reads the deletion's tombstone after it has
// written the row, and a gateway reads the row after it has written the tombstone. One of them sees the other.
func (r *rowMerge) commit(ctx context.Context, change objectChange) error {
	deleted, err := r.deletedMeanwhile(ctx, change)
	if err != nil {
		return err
	}
	if len(deleted) > 0 {
		return errChanged
	}
	if err := r.write(ctx, change, func(row metaapi.Row) bool { return row.Op == r.store.op }); err != nil {
		return err
	}

	deleted, err = r.deletedMeanwhile(ctx, change)
	if err != nil || len(deleted) == 0 {
		return err
	}
	return r.write(ctx, objectChange{remove: deleted}, func(metaapi.Row) bool { return true })
}

// deletedMeanwhile returns the added versions that a client has deleted by their ids since they were
// judged. It omits locked versions.
func (r *rowMerge) deletedMeanwhile(ctx context.Context, change objectChange) (deleted []record.ObjectHead, _ error) {
	if !r.store.versioned {
		return nil, nil
	}

	var keys []metaapi.RowKey
	for _, v := range change.add {
		keys = append(keys, versions.AbsentKey(r.location(), v.Name()))
	}
	for i, tombstone := range r.Loss.Rows.GetMany(ctx, keys) {
		if tombstone.Err != nil {
			return nil, tombstone.Err
		}
		v := &change.add[i].ObjectHead
		if change.deletions[i].Less(tombstone.Op) && !versions.Locked(v, r.DataTime()) {
			deleted = append(deleted, *v)
		}
	}
	return deleted, nil
}

// write applies a change to the row, unless the row fails the precondition.
func (r *rowMerge) write(ctx context.Context, change objectChange, precondition func(metaapi.Row) bool) error {
	if err := r.ensureBucket(ctx, r.key.Bucket); err != nil {
		return err
	}
	view := r.View()
	bucket := view.Bucket(r.key.Bucket)
	if bucket == nil {
		return errChanged
	}
	defer r.RowsRestored()

	versioned := bucket.Versioning != setting.Unversioned
	rules := versions.RestoreRules{
		Versioned: versioned, Enabled: bucket.Versioning == setting.Enabled, Overwrite: !versioned,
		RefuseSharing: errChanged, // only a row with a new history would ask
		SameTags:      func(a, b record.Tags) bool { return a == b },
	}
	for i := range change.add {
		change.add[i].Current = !versioned // with versioning, that would remove later delete markers
	}
	var remotes replication.Teller
	if versioned {
		remotes = replication.Tell(ctx, "", nil, bucket.RemotesOf(r.key.Key), r.location(), r.DataTime)
	}

	store := versions.Store{
		Rows: r.Loss.WithAllPages(r.Loss.Rows), Now: r.DataTime, Confirm: r.ConfirmedTime, Unversioned: !versioned,
	}
	store.Rows = metaapi.Scope{Admission: metaapi.Internal, Notes: remotes.Notes(nil)}.Bind(store.Rows)
	done, err := store.Update(ctx, r.location(), remotes.Deciding(func(c *versions.Change) error {
		if !precondition(c.Row) {
			return errChanged
		}
		return change.applyTo(c, rules)
	}))
	if err != nil {
		return err
	}

	for _, h := range done.Removed {
		if h.Blocks {
			r.Loss.Blocks.Release(ctx, blockapi.Released{Bucket: r.key.Bucket, Key: r.key.Key, Version: h.Version})
		}
	}
	return store.Tidy(ctx, done)
}

func (change objectChange) applyTo(c *versions.Change, rules versions.RestoreRules) error {
	for _, v := range change.alter {
		err := c.Alter(v.Name(), func(a *record.Attributes) error {
			*a = v.Attributes
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, v := range change.remove {
		if _, err := c.Remove(v.Name(), false); err != nil && !errors.Is(err, versions.ErrNoSuchVersion) {
			return err
		}
	}

	results, _, err := c.Restore(change.add, rules)
	if slices.Contains(results, versions.Superseded) {
		return errChanged
	}
	return err
}
