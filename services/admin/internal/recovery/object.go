package recovery

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// objectChange is the difference between an object in the store and its merged state.
type objectChange struct {
	add []versions.Saved
	// alter has versions with the tags, locks and ACL that they are to get.
	alter, remove []record.ObjectHead
	// deletions has the store's tombstone of versions.Store.DeleteAbsent for each version in add, or zero.
	deletions []register.Tag
	// offered is set once a version is added, or listed for --revive.
	offered bool
}

// mergeObject writes the content of missed versions first, and then the object's row in one
// compare-and-set. After a crash in between, the content is garbage or is used by the next attempt.
func (r *rowMerge) mergeObject(ctx context.Context) error {
	var change objectChange
	seen := history{versioned: r.store.versioned}
	for _, c := range r.copies {
		for i, v := range c.versions {
			if r.store.find(&v) != nil || seen.find(&v) != nil {
				continue
			}
			seen.versions = append(seen.versions, v)
			if err := r.mergeVersion(ctx, &change, c, &c.versions[i]); err != nil {
				return err
			}
		}
	}
	r.repeatChanges(&change)

	if r.Apply && len(change.add)+len(change.alter)+len(change.remove) > 0 {
		if err := r.commit(ctx, change); err != nil {
			return err
		}
	}
	for _, v := range change.add {
		if r.occupant() != nil {
			r.reportVersion(adminv2.MergeReplace, &v.ObjectHead)
		} else {
			r.reportVersion(adminv2.MergeRestore, &v.ObjectHead)
		}
	}
	for _, v := range change.alter {
		r.reportVersion(adminv2.MergeRestore, &v)
	}
	for _, v := range change.remove {
		r.reportVersion(adminv2.MergeDelete, &v)
	}
	return nil
}

// occupant returns the object that a restored version would replace, or nil.
func (r *rowMerge) occupant() *record.ObjectHead {
	if r.store.versioned || len(r.store.versions) == 0 {
		return nil
	}
	return &r.store.versions[0]
}

// mergeVersion adds a version that the store lacks to the change, lists it, or skips it as obsolete.
func (r *rowMerge) mergeVersion(ctx context.Context, change *objectChange, from *sourceRow, v *record.ObjectHead) error {
	result := r.verdict(v, from)
	if result == obsolete {
		return nil
	}
	stored, latest, err := r.deletionsByID(ctx, v)
	if err != nil {
		return err
	}
	if result == missed && r.store.versioned {
		result = r.store.judgeDeletionByID(latest, v, &from.history)
	}

	reason, possible := r.obstacle(result, from, v)
	if !r.store.versioned && change.offered && possible { // the key has room for one write, and a newer source has another
		reason, possible = adminv2.ConflictBothWritten, len(change.add) == 0
	}
	conflict := r.conflict(reason, v, identity(r.occupant()))
	restore := possible && (reason == "" || r.chosen(conflict))

	saved, err := r.fetch(ctx, v, r.Apply && restore)
	unreadable := fault.Is(err, fault.Corrupt)
	change.offered = change.offered || !unreadable && (restore || reason == adminv2.ConflictMaybeDeleted)
	switch {
	case err != nil && !unreadable:
		return err
	case unreadable:
		r.reportVersion(adminv2.MergeUnreadable, v)
	case restore:
		change.add = append(change.add, saved)
		change.deletions = append(change.deletions, stored)
	default:
		if !v.Marker {
			conflict.Content = r.contentRef(from, v)
		}
		r.report(conflict)
	}
	return nil
}

// obstacle returns the reason why a version needs the operator's decision, or "". It also reports
// whether the store can take the version at all.
func (r *rowMerge) obstacle(result verdict, from *sourceRow, v *record.ObjectHead) (reason string, possible bool) {
	occupant := r.occupant()
	switch {
	case !r.store.versioned && (v != &from.versions[0] || v.Marker):
		return adminv2.ConflictNeedsVersioning, false
	case r.store.versioned && r.store.conflicts(v):
		return adminv2.ConflictSameUpload, false
	case result == overwritten && !r.store.versioned:
		return adminv2.ConflictBothWritten, true
	case occupant != nil && !from.succeeds(&r.store) && (result == doubtful || !from.hasReceived(occupant, &r.store)):
		return adminv2.ConflictBothWritten, true
	case result != missed:
		return adminv2.ConflictMaybeDeleted, true
	}
	return "", true
}

// deletionsByID returns the tombstone of versions.Store.DeleteAbsent in the store, and the newest one in
// the store and the sources. They are zero if there is none.
func (r *rowMerge) deletionsByID(ctx context.Context, v *record.ObjectHead) (stored, latest register.Tag, err error) {
	if !r.store.versioned {
		return stored, latest, nil
	}
	key := versions.AbsentKey(r.location(), v.Name())
	own, err := r.Loss.Rows.Get(ctx, key)
	if err != nil {
		return stored, latest, err
	}

	latest = own.Op
	for _, c := range r.copies {
		row, err := c.source.Get(ctx, key)
		if err != nil {
			return stored, latest, err
		}
		latest = latest.Max(row.Op)
	}
	return own.Op, latest, nil
}

// repeatChanges adds the deletions and the changes of attributes that the store has missed.
func (r *rowMerge) repeatChanges(change *objectChange) {
	sources := r.unmergedStates()
	now := r.DataTime()
	for _, v := range r.store.versions {
		f := r.store.fateOf(&v, sources, change.add, now)
		if f.deleted && r.postponesDeletions() || !f.deleted && f.maybeDeleted {
			conflict := r.conflict(adminv2.ConflictDeletedThere, &v)
			f.deleted = r.chosen(conflict) && !versions.Locked(&record.ObjectHead{Attributes: f.attributes}, now)
			if !f.deleted {
				r.report(conflict)
			}
		}
		if f.deleted {
			change.remove = append(change.remove, v)
			continue
		}

		if f.rival != nil && r.resolve(r.conflict(adminv2.ConflictAttributes, &v, f.attributes.Own(), f.rival.Own())) {
			f.attributes = f.withRival(r.store.versioned, now)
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
