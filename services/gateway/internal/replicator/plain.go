package replicator

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// plainJob is a job for a target that assigns its own version ids or is unversioned. At such a
// target, the last upload becomes the current object, and each copy identifies its original in a
// user metadata field (see mark.go).
type plainJob struct {
	*job
	// theirs caches the target's versions of the object. The field is nil until the versions are
	// listed.
	theirs []remote.Version
	// sent identifies (see markOf) the version whose copy the job has made the target's current
	// object, or is empty.
	sent string
	// failed lists the ids of the versions that the job could not replicate.
	failed []string
	// checked lists the ids of the versions for which the job has compared tags and locks.
	checked []string
	// cachedCurrent is the cached result of currentAtTarget. The field is valid if currentCached is
	// set.
	cachedCurrent *remote.Head
	currentCached bool
}

// run sends the changed versions in order if the target is versioned. Afterwards, run ensures that
// the target's current object matches the latest local version.
func (j *plainJob) run(ctx context.Context) error {
	c := j.changes[len(j.changes)-1]
	latest, err := j.original(ctx, "")
	if err == nil {
		if err = j.checkOverwrite(ctx, latest); err != nil || j.fetched > 0 && j.mode == replication.Latest {
			return j.handleOverwriteCheck(ctx, c, err)
		}
	}
	if j.mode == replication.History {
		if err := j.sendVersions(ctx); err != nil {
			return err
		}
		latest, err = j.original(ctx, "")
	}

	switch {
	case err != nil:
	case latest == nil || latest.DeleteMarker:
		err = j.deleted(ctx, latest)
	case !slices.Contains(j.failed, latest.VersionID):
		if c.Version != latest.VersionID || c.Kind == replication.Removed {
			c = changeOf(&latest.Info, replication.Made)
		}
		if err = j.current(ctx, latest); errors.Is(err, errNewerAttributes) {
			c.Kind = replication.Altered
		}
	}
	return j.handleResult(ctx, c, err)
}

// handleOverwriteCheck handles the result of checkOverwrite. Newer data at the target is recorded
// as a single failure for the object, regardless of which change detected the data.
func (j *plainJob) handleOverwriteCheck(ctx context.Context, c replication.Change, err error) error {
	if _, ahead := errors.AsType[aheadError](err); ahead && c.Version != "" {
		c = replication.Change{Kind: replication.Made, Time: c.Time}
	}
	return j.handleResult(ctx, c, err)
}

// sendVersions brings the changed versions of a versioned bucket up to date.
func (j *plainJob) sendVersions(ctx context.Context) error {
	for _, c := range j.changes {
		if !j.versions || c.Version == "" {
			continue
		}
		err := j.version(ctx, c)
		if err != nil && !incomplete(err) {
			j.failed = append(j.failed, c.Version)
		}
		if err := j.handleResult(ctx, c, err); err != nil {
			return err
		}
	}
	return nil
}

// currentAtTarget returns the target's current object, or nil if there is none. The result is
// cached until the job writes to the target.
func (j *plainJob) currentAtTarget(ctx context.Context) (atTarget *remote.Head, err error) {
	if j.currentCached && j.writes == 0 {
		return j.cachedCurrent, nil
	}
	j.cachedCurrent, err = j.target.Head(ctx, j.key, "")
	j.currentCached = err == nil
	return j.cachedCurrent, err
}

// version brings one version up to date at a versioned target.
func (j *plainJob) version(ctx context.Context, c replication.Change) error {
	o, err := j.original(ctx, c.Version)
	if err != nil {
		return err
	}
	if o == nil {
		return j.remove(ctx, c)
	}

	rule := j.ruleFor(&o.Info, j.isNew(c.Version))
	switch {
	case rule == nil || o.DeleteMarker && j.sent == "":
		return nil // if the delete marker is the latest version, the method run sends it at the end
	case o.DeleteMarker:
		j.sent = ""
		return j.countWrite(j.target.DeleteOnTop(ctx, j.key, time.Time{}))
	case o.Metadata.Encrypted():
		return errClientKey
	case j.sent == markOf(&o.Info):
		return nil
	}

	id, err := j.find(ctx, &o.Info)
	switch {
	case err != nil:
		return err
	case id == "":
		return j.put(ctx, o, j.toRemoteObject(o, rule.StorageClass))
	}
	if err := j.removeDuplicates(ctx, &o.Info); err != nil {
		return err
	}
	if c.Kind != replication.Altered && !hasAttributes(o) || rule.SkipReplicaChanges && o.Replica {
		return nil
	}

	atTarget, err := j.target.Head(ctx, j.key, id)
	if err != nil || atTarget == nil {
		return err
	}
	return j.alter(ctx, o, atTarget)
}

// hasAttributes reports whether a version has tags or a lock. Tags and locks are checked even if
// the copy already exists, because an earlier attempt may have failed after uploading only the
// content.
func hasAttributes(o *objects.Original) bool { return len(o.Tags) > 0 || locked(o) }

func (j *plainJob) put(ctx context.Context, o *objects.Original, upload *remote.Object) error {
	err := j.send(ctx, o, upload)
	if err == nil || incomplete(err) {
		j.sent = markOf(&o.Info)
		j.theirs = nil
	}
	return err
}

// remove deletes the copies of a deleted version, if the rule replicates deletions.
func (j *plainJob) remove(ctx context.Context, c replication.Change) error {
	if rule := j.rules.ForKey(j.key); rule == nil || !rule.Deletes || c.Kind != replication.Removed || c.Marker || c.Version == record.NullVersion {
		return nil
	}
	for {
		id, err := j.find(ctx, &objects.Info{Location: objects.Location{VersionID: c.Version}, Size: c.Size})
		if err != nil || id == "" {
			return err
		}
		if err := j.countWrite(j.target.Delete(ctx, j.key, id)); err != nil {
			return err
		}
		j.theirs = slices.DeleteFunc(j.theirs, func(v remote.Version) bool { return v.ID == id })
	}
}

// current makes the copy of the latest version the target's current object.
func (j *plainJob) current(ctx context.Context, o *objects.Original) error {
	rule := j.ruleFor(&o.Info, j.isNew(o.VersionID))
	if rule == nil || j.sent == markOf(&o.Info) {
		return nil
	}
	if o.Metadata.Encrypted() {
		return errClientKey
	}

	atTarget, err := j.currentAtTarget(ctx)
	if err != nil {
		return err
	}

	upload := j.toRemoteObject(o, rule.StorageClass)
	if atTarget == nil || j.foreign(atTarget) {
		return j.put(ctx, o, upload)
	}

	m := markIn(atTarget)
	if atTarget.Size != o.Size || !m.matches(&o.Info, atTarget.ETag) && (m != mark{} || atTarget.ETag != o.ETag || j.isNew(o.VersionID)) {
		if err = j.put(ctx, o, upload); err != nil && !incomplete(err) {
			return err
		}
		return cmp.Or(err, j.removeDuplicates(ctx, &o.Info))
	}

	// A null version may have been written again with the same time and content, but other tags.
	concerned := func(c replication.Change) bool {
		return c.Kind == replication.Altered || c.Version == o.VersionID && hasAttributes(o)
	}
	if rule.SkipReplicaChanges && o.Replica || slices.Contains(j.checked, o.VersionID) && j.writes == 0 ||
		!j.isNew(record.NullVersion) && !slices.ContainsFunc(j.changes, concerned) {
		return nil
	}
	return j.alter(ctx, o, atTarget)
}

// deleted deletes the target's current object, if the rule replicates the deletion. The parameter
// `marker` is the latest local delete marker, or nil if the object has no versions left. At an
// unversioned target the deletion is permanent, so the rule must have Deletes set.
func (j *plainJob) deleted(ctx context.Context, marker *objects.Original) error {
	rule := j.rules.ForKey(j.key)
	switch {
	case rule == nil, j.mode == replication.Latest && !rule.Deletes:
		return nil
	case marker != nil:
		if j.ruleFor(&marker.Info, j.isNew(marker.VersionID)) == nil {
			return nil
		}
	case !rule.Markers && !rule.Deletes, !slices.ContainsFunc(j.changes, func(c replication.Change) bool { return c.Kind == replication.Removed }):
		return nil
	}

	if atTarget, err := j.currentAtTarget(ctx); err != nil || atTarget == nil || j.foreign(atTarget) {
		return err
	}
	return j.countWrite(j.target.DeleteOnTop(ctx, j.key, time.Time{}))
}

// alter applies the original's tags and locks to its copy.
func (j *plainJob) alter(ctx context.Context, o *objects.Original, atTarget *remote.Head) error {
	j.checked = append(j.checked, o.VersionID)
	return j.setAttributes(ctx, o, atTarget)
}

// setAttributes changes the tags and locks of a copy by ordinary S3 requests, which carry no timestamps.
func (j *job) setAttributes(ctx context.Context, o *objects.Original, atTarget *remote.Head) error {
	tags, err := j.targetTags(ctx, o, atTarget.ID)
	if err != nil {
		return err
	}
	if j.mayBeStale() && attributesDiffer(o, tags, atTarget.Lock) {
		return j.newerAttributes(ctx, o, tags, atTarget.Lock)
	}
	err = j.setTags(ctx, o, atTarget.ID, tags)
	if missing := missingLock(o, atTarget.Lock); missing != (remote.Lock{}) && (err == nil || incomplete(err)) {
		return cmp.Or(j.countWrite(j.target.SetLock(ctx, j.key, atTarget.ID, missing)), err)
	}
	return err
}

// setTags applies the original's tags to its copy, unless they already match.
func (j *job) setTags(ctx context.Context, o *objects.Original, id string, have map[string]string) error {
	if maps.Equal(have, tagsOf(o)) {
		return nil
	}
	if err := j.target.SetTags(ctx, j.key, id, tagsOf(o)); err != nil || j.target.Lacks(remote.Tags) {
		return err
	}
	return j.countWrite(nil)
}
