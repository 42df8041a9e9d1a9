package recovery

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// This file decides which changes the store has missed of a version that it has. It does no I/O.

// fate is the evidence of the sources about a version of the store.
type fate struct {
	// attributes are the tags, locks and ACL that the version is to have.
	attributes record.Attributes
	// rival, unless nil, has other attributes of a source, which may be the right ones.
	rival *record.Attributes

	deleted, maybeDeleted bool
}

// fateOf combines the evidence of the sources about a version of the store h. Each source amends the
// result of the preceding sources. added lists the versions that the merge is about to restore.
func (h *history) fateOf(v *record.ObjectHead, sources []*history, added []versions.Saved, now time.Time) fate {
	f := fate{attributes: v.Attributes}
	for _, source := range sources {
		theirs := source.find(v)
		switch {
		case theirs != nil:
			merged, certain := source.mergeAttributes(f.attributes, theirs.Attributes, h, now)
			f.attributes = merged
			if !certain {
				f.rival = &theirs.Attributes
			}
			f.maybeDeleted = f.maybeDeleted || f.deleted
			f.deleted = false
		case source.followsLoss(v), source.hasOriginalOf(v), h.staysUntilReplaced(v, source, added):
		case source.deletes(v, h) && !versions.Locked(&record.ObjectHead{Attributes: f.attributes}, now):
			f.deleted = f.deleted || source.hasReceived(v, h)
			f.maybeDeleted = f.maybeDeleted || !f.deleted
		case !source.op.IsZero() && source.judge(v, h) != missed:
			f.maybeDeleted = true
		}
	}
	return f
}

// withRival returns the attributes with the rival's tags and ACL, and with its locks if they are stricter.
func (f *fate) withRival(versioned bool, now time.Time) record.Attributes {
	a := f.attributes
	stamp := func(changed *uint64) { // lets replication pass the change on
		if versioned {
			*changed = max(uint64(now.UnixMicro()), *changed+1)
		}
	}

	a.Readers = f.rival.Readers
	if a.Tags != f.rival.Tags {
		a.Tags = f.rival.Tags
		stamp(&a.Changed.Tags)
	}
	if f.rival.Hold == record.Held && a.Hold != record.Held {
		a.Hold = record.Held
		stamp(&a.Changed.Hold)
	}

	have, other := a.Retention, f.rival.Retention
	weakens := have.Until.After(now) && (other.Mode < have.Mode || other.Until.Before(have.Until))
	if other != have && other.Until.After(now) && !weakens {
		a.Retention = other
		stamp(&a.Changed.Retention)
	}
	return a
}

// staysUntilReplaced reports whether a version must not be deleted, because a source has overwritten it, and
// it may be the only readable content. Without versioning, restoring the successor removes it.
func (h *history) staysUntilReplaced(v *record.ObjectHead, source *history, added []versions.Saved) bool {
	if !h.versioned {
		return len(source.versions)+len(added) > 0
	}
	if v.Named || slices.ContainsFunc(added, func(s versions.Saved) bool { return !s.Named }) {
		return false
	}
	return slices.ContainsFunc(source.versions, func(s record.ObjectHead) bool { return !s.Named && h.find(&s) == nil })
}

// hasOriginalOf reports whether the store has added a version after the source h was given up, with
// content that h has under another id. The rebuilding of a lost history page causes that.
func (h *history) hasOriginalOf(v *record.ObjectHead) bool {
	if h.lostAt == 0 || int64(v.Arrived) < h.lostAt || h.find(v) != nil { // find fills byTime
		return false
	}
	return slices.ContainsFunc(h.byTime[v.Modified.UnixMicro()], func(i int) bool { return h.versions[i].SameWrite(v) })
}

// deletes reports whether a source h has deleted a version that the store still has.
func (h *history) deletes(v *record.ObjectHead, store *history) bool {
	if h.unreadable || h.find(v) != nil {
		return false
	}
	return h.succeeds(store) || len(h.versions) == 0 && h.exact && !v.Named && store.op.Less(h.op)
}

// mergeAttributes takes a version's attributes in the store (ours) and in the source h (theirs), and returns
// the merged ones. They are not certain if they omit a change that may be the later one, or a lock that is
// stricter. Only buckets with versioning have timestamps for attributes, and ACLs have none.
func (h *history) mergeAttributes(ours, theirs record.Attributes, store *history, now time.Time) (merged record.Attributes, certain bool) {
	switch {
	case h.succeeds(store):
		return theirs, true
	case store.succeeds(h), h.exact: // an unconditional write is an upload, so the source has no later change
		return ours, true
	}

	merged = ours
	merged.Replica = false // so that theirs win only with a later timestamp
	merged = versions.MergeAttributes(merged, theirs, versions.Warrant{}, now)
	merged.Replica = ours.Replica

	// Writing the current tags again keeps their timestamp. So one side's tags are the later ones only if
	// the other side's row has not been written since.
	oursAreLater := ours.Changed.Tags > theirs.Changed.Tags && int64(ours.Changed.Tags) > h.op.Time
	if int64(theirs.Changed.Tags) <= store.op.Time {
		merged.Tags, merged.Changed.Tags = ours.Tags, ours.Changed.Tags
	}

	// Encryption changes the stored tags, but not their timestamp.
	reencrypted := ours.Named && merged.Changed.Tags == theirs.Changed.Tags && merged.Tags.Seal() != theirs.Tags.Seal()
	tags := merged.Tags == theirs.Tags || oursAreLater || reencrypted
	hold := merged.Hold == theirs.Hold || merged.Changed.Hold > theirs.Changed.Hold

	have, other := merged.Retention, theirs.Retention
	stricter := other.Until.After(now) && (other.Mode > have.Mode || other.Until.After(have.Until))
	retention := have == other || merged.Changed.Retention > theirs.Changed.Retention && !stricter
	return merged, tags && hold && retention && merged.Readers == theirs.Readers
}
