package replicator

import (
	"cmp"
	"context"
	"maps"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// replica brings one version up to date at a target that preserves version ids.
func (j *job) replica(ctx context.Context, c replication.Change) error {
	read := time.Now()
	o, err := j.original(ctx, c.Version)
	switch {
	case err != nil:
		return err
	case o == nil && c.Kind == replication.Removed:
		return j.removeReplica(ctx, c)
	case o == nil && c.Kind == replication.Expired:
		return j.keepErased(ctx, c)
	case o == nil:
		return nil
	}

	rule := j.ruleFor(&o.Info, j.isNew(c.Version))
	if rule == nil {
		return nil
	}
	if o.Metadata.Encrypted() {
		return errClientKey
	}

	atTarget, err := j.target.Head(ctx, j.key, o.VersionID)
	if err != nil {
		return err
	}
	verdict, err := j.compareVersion(ctx, c, o, atTarget)
	switch {
	case err != nil:
		return err
	case verdict == threeway.DestinationDeleted:
		j.erased++
		return nil
	case verdict == threeway.Equal:
		if o.DeleteMarker || rule.SkipReplicaChanges && o.Replica {
			return nil
		}
		// An earlier attempt may have failed after uploading the content but before setting the lock.
		if c.Kind != replication.Altered && (atTarget.Lock != remote.Lock{} || !locked(o) || j.target.IsHangar()) {
			return nil
		}
		return j.alterReplica(ctx, o, rule.StorageClass, atTarget, read)
	case atTarget != nil && o.VersionID == record.NullVersion && j.target.OverwritesNull() && j.resolution() != catalog.Force &&
		atTarget.Modified.After(o.Modified) && !j.written(&o.Info):
		return errNewerNull
	case !o.DeleteMarker:
		return j.send(ctx, o, j.toRemoteObject(o, rule.StorageClass))
	case len(rule.Tags) > 0: // a delete marker has no tags, so send it only if the target has versions of the object
		if copied, err := j.target.Versions(ctx, j.key); err != nil || len(copied) == 0 {
			return err
		}
	}
	return j.countWrite(j.target.Mark(ctx, j.key, replicaOf(o)))
}

// isReplicaOf reports whether a version at the target is the replica of o, given that both have the
// same version id. Successive null versions share their id, so their content is compared too.
func isReplicaOf(atTarget *remote.Version, o *objects.Info) bool {
	if atTarget.Marker || o.DeleteMarker {
		return atTarget.Marker == o.DeleteMarker
	}
	return atTarget.Size == o.Size && (o.VersionID != record.NullVersion || atTarget.SameContent(listed(o)))
}

// removeReplica deletes the replica of a deleted version, if the rule replicates deletions.
func (j *job) removeReplica(ctx context.Context, c replication.Change) error {
	if rule := j.rules.ForKey(j.key); rule == nil || !rule.Deletes && (!c.Marker || !rule.Markers) {
		return j.keepErased(ctx, c)
	}
	atTarget, err := j.target.Head(ctx, j.key, c.Version)
	if err != nil || atTarget == nil || atTarget.Marker != c.Marker {
		return err
	}
	if c.Version == record.NullVersion && !c.Marker && !atTarget.SameWrite(&remote.Version{Size: c.Size, Modified: c.Modified}) {
		return nil
	}
	return j.countWrite(j.target.RemoveReplica(ctx, j.key, &remote.Replica{ID: c.Version}))
}

// alterReplica sends the original's tags and locks if they differ from the replica's. The target
// keeps its own value of any attribute that has a later timestamp there. When a full comparison
// repairs a one-way target, the attributes are therefore stamped with the time at which the
// original was read, so that they overwrite the target's values. Attributes that a restore may have
// rolled back never get the newer timestamp.
func (j *job) alterReplica(ctx context.Context, o *objects.Original, class string, atTarget *remote.Head, read time.Time) error {
	// MinIO rewrites an encrypted version that is copied onto itself: in plaintext, or with another ETag.
	if atTarget.Encrypted() && !j.target.IsHangar() {
		return j.alterEncryptedReplica(ctx, o, atTarget)
	}

	tags, err := j.targetTags(ctx, o, o.VersionID)
	if err != nil {
		return err
	}

	d := j.toRemoteObject(o, class)
	missing := missingLock(o, atTarget.Lock)
	stale := j.mayBeStale()
	if maps.Equal(tags, d.Tags) && missing == (remote.Lock{}) && (!stale || !attributesDiffer(o, tags, atTarget.Lock)) {
		return nil
	}

	if missing != (remote.Lock{}) && atTarget.Lock == (remote.Lock{}) && !j.target.IsHangar() {
		// Set the lock separately: a target without Object Lock would reject the whole change.
		err := j.countWrite(j.target.SetLock(ctx, j.key, o.VersionID, missing))
		if incomplete(err) && !stale {
			return cmp.Or(j.setTags(ctx, o, o.VersionID, tags), err)
		}
		if err != nil {
			return err
		}
	}

	d.Lock = remote.Lock{
		Mode: cmp.Or(missing.Mode, atTarget.Lock.Mode), Until: cmp.Or(missing.Until, atTarget.Lock.Until), Hold: cmp.Or(missing.Hold, atTarget.Lock.Hold),
	}
	if d.Lock.Until.Before(read) {
		d.Lock.Mode = ""
	}

	r := d.Replica
	for _, stamp := range []*time.Time{&r.Tagged, &r.Retained, &r.Held} {
		*stamp = cmp.Or(*stamp, o.Modified)
		if j.compared && !j.mutual() && !stale {
			*stamp = read
		}
	}
	// Of two concurrent changes, the stricter retention must win, not the later. The session may not know yet
	// that the target replicates back.
	if missing.Mode != "" && (j.mutual() || !stale) {
		r.Retained = read
	}

	if err := j.countWrite(j.target.AlterReplica(ctx, d)); err != nil || !stale {
		return err
	}

	// The target has kept any attributes with later timestamps, so check for remaining differences.
	if atTarget, err = j.target.Head(ctx, j.key, o.VersionID); err != nil || atTarget == nil {
		return err
	}
	if tags, err = j.targetTags(ctx, o, o.VersionID); err != nil || !attributesDiffer(o, tags, atTarget.Lock) {
		return err
	}
	return j.newerAttributes(ctx, o, tags, atTarget.Lock)
}

func replicaOf(o *objects.Original) *remote.Replica {
	stamp := func(micros uint64) time.Time {
		if micros == 0 {
			return time.Time{}
		}
		return time.UnixMicro(int64(micros))
	}

	r := &remote.Replica{
		ID: o.VersionID, Modified: o.Modified, Order: o.Serial,
		Tagged: stamp(o.Changed.Tags), Retained: stamp(o.Changed.Retention), Held: stamp(o.Changed.Hold),
	}
	if !o.DeleteMarker {
		r.ETag = o.ETag
	}

	// MinIO orders versions by modification time alone, and several versions may share a millisecond.
	if exact := stamp(o.Serial); exact.Truncate(time.Millisecond).Equal(o.Modified) {
		r.Modified = exact
	}
	return r
}
