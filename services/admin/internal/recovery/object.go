package recovery

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// objectChange is the difference between an object in the store and its merged state.
type objectChange struct {
	add []versions.Saved
	// alter has versions with the tags, locks and ACL that they are to get.
	alter, remove []record.ObjectHead
}

// mergeObject writes the content of missed versions first, and then the object's row in one
// compare-and-set. After a crash in between, the content is garbage or is used by the next attempt.
func (r *rowMerge) mergeObject(ctx context.Context) error {
	versioned := r.store.versioned
	overwrites := !versioned && len(r.store.versions) > 0

	var change objectChange
	var added []adminv2.MergeItem
	seen := history{versioned: versioned}
	for _, c := range r.copies {
		for i, v := range c.versions {
			if r.store.find(&v) != nil || seen.find(&v) != nil {
				continue
			}
			seen.versions = append(seen.versions, v)
			result := r.verdict(&v, c)
			if result == missed && versioned {
				deletion, err := r.lastDeletionByID(ctx, &v)
				if err != nil {
					return err
				}
				result = r.store.judgeDeletionByID(deletion, &v, &c.history)
			}
			if !r.wanted(result, &v, c, overwrites) {
				continue
			}
			needsVersioning := !versioned && (i > 0 || v.Marker || len(change.add) > 0)
			if needsVersioning || versioned && r.store.conflicts(&v) {
				r.reportVersion(adminv2.MergeDoubtful, &v)
				continue
			}

			unconfirmed := r.unconfirmed(result, &v, overwrites)
			switch saved, err := r.fetch(ctx, &v, r.Apply && !unconfirmed); {
			case fault.Is(err, fault.Corrupt):
				r.reportVersion(adminv2.MergeUnreadable, &v)
			case err != nil:
				return err
			case unconfirmed:
				r.reportVersion(adminv2.MergeUnlisted, &v)
			default:
				change.add = append(change.add, saved)
				added = append(added, r.restoreItem(result, &v, overwrites))
			}
		}
	}
	r.repeatChanges(&change)

	if r.Apply && len(change.add)+len(change.alter)+len(change.remove) > 0 {
		if err := r.write(ctx, change); err != nil {
			return err
		}
	}
	for _, item := range added {
		r.report(item)
	}
	for _, v := range change.alter {
		r.reportVersion(adminv2.MergeRestore, &v)
	}
	for _, v := range change.remove {
		r.reportVersion(adminv2.MergeDelete, &v)
	}
	return nil
}

// lastDeletionByID returns the newest tombstone of versions.Store.DeleteAbsent in the store and the
// sources, or zero.
func (r *rowMerge) lastDeletionByID(ctx context.Context, v *record.ObjectHead) (register.Tag, error) {
	key := versions.AbsentKey(r.location(), v.Name())
	stored, err := r.Loss.Rows.Get(ctx, key)
	if err != nil {
		return register.Tag{}, err
	}

	all := []register.Tag{stored.Op}
	for _, c := range r.copies {
		row, err := c.source.Get(ctx, key)
		if err != nil {
			return register.Tag{}, err
		}
		all = append(all, row.Op)
	}
	return slices.MaxFunc(all, register.Tag.Compare), nil
}

// repeatChanges adds the deletions and the changes of attributes that the store has missed.
func (r *rowMerge) repeatChanges(change *objectChange) {
	sources := r.unmergedStates()
	for _, v := range r.store.versions {
		f := r.store.fateOf(&v, sources, change.add, r.DataTime())
		if f.deleted && r.postponesDeletions() {
			r.reportVersion(adminv2.MergeKeep, &v)
			continue
		}
		if f.deleted {
			change.remove = append(change.remove, v)
			continue
		}

		if f.maybeDeleted {
			r.reportVersion(adminv2.MergeKeep, &v)
		}
		if f.differs {
			r.reportVersion(adminv2.MergeDiffers, &v)
		}
		if f.attributes.Tags != v.Tags && r.lacksKey(f.attributes.Tags.Seal()) {
			r.reportVersion(adminv2.MergeUnreadable, &v)
			f.attributes.Tags, f.attributes.Changed.Tags = v.Tags, v.Changed.Tags
		}
		if f.attributes.Own() != v.Own() {
			v.Attributes = f.attributes
			change.alter = append(change.alter, v)
		}
	}
}

// postponesDeletions reports whether a node that is still missing may have written the object again.
// Without versioning, the merge's tombstone would look like a client's deletion of that later write.
func (r *rowMerge) postponesDeletions() bool {
	return r.at.Incomplete && !r.AcceptLoss && !r.store.versioned
}

// unmergedStates returns the sources' states of the row that no other one supersedes, in the order that
// fateOf needs: a later state of the store's own register first, and then the others, oldest first.
func (r *rowMerge) unmergedStates() (states []*history) {
	for _, c := range slices.Backward(r.copies) {
		superseded := slices.ContainsFunc(r.copies, func(other *sourceRow) bool { return other.succeeds(&c.history) })
		switch {
		case superseded, r.settled(c.source):
		case c.succeeds(&r.store):
			states = slices.Insert(states, 0, &c.history)
		default:
			states = append(states, &c.history)
		}
	}
	return states
}

// fetch reads a version from a source that has it intact. With restoreContent, it also brings the
// content into the store. Errors: Corrupt.
func (r *rowMerge) fetch(ctx context.Context, v *record.ObjectHead, restoreContent bool) (saved versions.Saved, err error) {
	for _, c := range r.copies {
		own := c.find(v)
		if own == nil {
			continue
		}
		match, err := versions.Store{Rows: r.Loss.WithAllPages(sourceRows{source: c.source}), Now: r.Now}.Export(ctx, r.location(), own.Name())
		if fault.Is(err, fault.Corrupt) || err == nil && (match.Lost || match.Found == nil) {
			continue
		}
		if err != nil {
			return saved, err
		}

		saved.Content = match.Found.Content
		saved.ObjectHead, err = record.DecodeObjectHead(match.Found.Portable())
		if err != nil || v.Marker {
			return saved, err
		}
		if r.lacksKey(saved.Seal) || r.lacksKey(saved.Tags.Seal()) {
			continue
		}
		if restoreContent {
			err = r.Loss.RestoreContent(ctx, r.location(), match.Found)
		}
		return saved, err
	}
	return saved, fault.New(fault.Corrupt, "no source has a readable copy of the version")
}

func (r *rowMerge) write(ctx context.Context, change objectChange) error {
	if err := r.ensureBucket(ctx, r.key.Bucket); err != nil {
		return err
	}
	view := r.View()
	bucket := view.Bucket(r.key.Bucket)
	if bucket == nil {
		return errChanged
	}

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
		if c.Row.Op != r.store.op {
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
		if _, err := c.Remove(v.Name(), false); err != nil {
			return err
		}
	}

	results, _, err := c.Restore(change.add, rules)
	if slices.Contains(results, versions.Superseded) {
		return errChanged
	}
	return err
}
