package replicator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// A bucket that was restored from a backup lacks the writes made after that backup, and its
// replication target may hold the only copy of those writes. This file detects such newer data at
// the target. The newer data is left untouched, and the object is listed as not replicated (a
// refusal). The object stays on that list until the operator chooses to fetch or overwrite the
// newer data, or a client writes the object again.

// aheadError means that a change was not replicated because the target has newer data.
type aheadError struct{ error }

func (e aheadError) Unwrap() error { return e.error }

var (
	errNewerCopy       = aheadError{errors.New("the target has a newer version than this bucket")}
	errNewerAttributes = aheadError{errors.New("the target has other tags or locks on this version, which may be newer")}
	errUndated         = aheadError{errors.New("only the target has this older version, which was either deleted before the backup or written after it: " +
		"copy it back with hangar import, or give it up with hangar replicate compare --force")}
	errNewerNull   = errors.New("the target has a newer null version, which this one would overwrite")
	errOtherSource = errors.New("the target's object is a copy from another bucket, and would be lost: " +
		"give each bucket its own target or prefix, or take the object over with hangar replicate compare --force")
)

// restored reports whether the bucket was restored from a backup, and no full comparison with the
// target has yet confirmed that the target has no newer data.
func (s *session) restored() bool {
	return s.remote.RestoredRound != 0 && s.remote.RestoredRound != s.snapshot().Reconciled
}

// resolution returns the current policy for newer data at the target. An operator's choice of
// policy applies to a single full comparison of the buckets. With bidirectional replication the
// default is to fetch the newer data, because the target would send its versions anyway.
func (s *session) resolution() (r catalog.Resolution) {
	s.withState(func(state *replication.State) {
		if state.Compared == nil || state.Compared.Round != s.remote.Round {
			r = s.remote.Resolve
		}
		if r == "" && state.Mutual {
			r = catalog.Fetch
		}
	})
	return r
}

// seeksNewer reports whether versions that exist only at the target are treated as lost in a
// restore. If the result is false, such versions are assumed to have been deleted from the local
// bucket deliberately.
func (s *session) seeksNewer() bool { return s.restored() && s.resolution() != catalog.Force }

// sinceBackup reports whether t may be later than the start of the restored backup. The check
// allows for stores that truncate times to seconds.
func (s *session) sinceBackup(t time.Time) bool { return !roundedUp(t).Before(s.remote.RestoredFrom) }

func roundedUp(t time.Time) time.Time {
	if t.Nanosecond() == 0 {
		return t.Add(time.Second - time.Millisecond)
	}
	return t.Add(time.Millisecond - 1)
}

// newerCandidates returns a change for each of an object's versions at the target that may have
// been written after the backup, oldest first. The methods reconcile and checkOverwrite examine the
// returned changes further.
func (s *session) newerCandidates(theirs []remote.Version) (changes []replication.Change) {
	if len(theirs) == 0 || !s.seeksNewer() || s.rules.ForKey(theirs[0].Key) == nil {
		return nil
	}

	eachVersion := s.mode == replication.Replicas || s.mode == replication.History && s.versions
	if !eachVersion {
		theirs = theirs[:1]
	}

	for _, v := range slices.Backward(theirs) {
		c := replication.Change{Kind: replication.Made, Ahead: true, Time: v.Modified}
		if eachVersion {
			c.Version, c.Marker, c.Size = v.ID, v.Marker, v.Size
		}
		// A replica is listed with the time of its original, which says nothing about its arrival.
		if s.mode == replication.Replicas || s.sinceBackup(v.Modified) && !v.Marker {
			changes = append(changes, c)
		}
	}
	return changes
}

// reconcile processes the changes that refer to a version at the target, and removes these changes
// from the job. If the target assigns its own version ids and has newer data, reconcile also ends
// the job, because any write would supersede the newer version.
func (j *job) reconcile(ctx context.Context) error {
	ofTarget := func(c replication.Change) bool { return c.Ahead && c.Kind == replication.Made && c.Version != "" }
	for _, c := range j.changes {
		if ofTarget(c) && j.seeksNewer() {
			if err := j.handleResult(ctx, c, j.reconcileVersion(ctx, c)); err != nil {
				return err
			}
		}
	}
	j.changes = slices.DeleteFunc(j.changes, ofTarget)
	if j.ahead > 0 && j.mode != replication.Replicas {
		j.keepRefusals()
	}
	return nil
}

// keepRefusals ends the job. The failed changes that the job was going to retry stay recorded as
// failed.
func (j *job) keepRefusals() {
	for _, c := range j.changes {
		if c.Reason != "" {
			j.refused = append(j.refused, j.route.RefusalSub(&c))
		}
	}
	j.changes = nil
}

// reconcileVersion reports or fetches a version that exists at the target, unless the local bucket
// has that version.
func (j *job) reconcileVersion(ctx context.Context, c replication.Change) error {
	if _, named := record.ParseVersionName(c.Version); named && c.Version != record.NullVersion && j.mode == replication.Replicas {
		if o, err := j.original(ctx, c.Version); err != nil || o != nil { // saves a request for most versions
			return err
		}
	}

	atTarget, err := j.target.Head(ctx, j.key, c.Version)
	if err != nil || atTarget == nil {
		return err
	}

	atTarget.Modified = c.Time // the time from the listing is more precise
	from, err := j.provenanceOf(ctx, atTarget)
	if err != nil {
		return err
	}
	late, known := j.arrivedSinceBackup(atTarget)
	if known && !late {
		return nil
	}
	if has, err := j.hasOriginal(ctx, atTarget, from); err != nil || has {
		return err
	}
	name := replication.ErasureName(from.id, from.modified)
	erased, err := j.route.Erased(ctx, j.key, name)
	if err == nil && !erased && j.sharesErasures() && j.resolution() == catalog.Fetch {
		erased, err = j.target.Erased(ctx, j.key, c.Version, name) // the target remembers a deletion since the backup
	}
	if err != nil || erased {
		return err
	}
	if !known {
		return errUndated
	}
	return j.handleNewer(ctx, atTarget, from, nil)
}

// arrivedSinceBackup reports whether the target received a version after the backup began. The
// version itself may be older, such as an imported object, or a multipart upload that began earlier.
// Only a Hangar server reports the arrival of a replica.
func (j *job) arrivedSinceBackup(atTarget *remote.Head) (late, known bool) {
	arrived, err := time.Parse(time.RFC3339Nano, atTarget.Header.Get("X-Hangar-Arrived"))
	if err == nil && j.mode == replication.Replicas && !atTarget.Marker { // more precise than the listing's whole seconds
		return j.sinceBackup(arrived) || !atTarget.Modified.Before(j.remote.RestoredFrom), true
	}
	if late = j.sinceBackup(atTarget.Modified); late || j.mode != replication.Replicas {
		return late, true
	}
	if atTarget.Marker { // it arrived no earlier than the versions below it, which the job has already handled
		return j.fetched > 0, true
	}
	return false, atTarget.Header.Get("X-Amz-Replication-Status") != "REPLICA"
}

// provenance is the id, modification time and order that a version at the target originally had in
// the local bucket. The id is empty if a client wrote the object directly to a target that assigns
// its own ids.
type provenance struct {
	id       string
	modified time.Time
	// order is the version's serial, or 0 if the target does not report it.
	order uint64
}

func (j *job) originalOf(atTarget *remote.Head) provenance {
	if j.mode != replication.Replicas {
		m := markIn(atTarget)
		if made := m.made(); !made.IsZero() {
			return provenance{id: m.id(), modified: made}
		}
		return provenance{id: m.id(), modified: atTarget.Modified}
	}

	// Null versions are matched by time and size, but S3 reports whole seconds. Hangar adds exact values.
	modified, timeErr := time.Parse(time.RFC3339Nano, atTarget.Header.Get("X-Hangar-Modified"))
	order, orderErr := strconv.ParseUint(atTarget.Header.Get("X-Hangar-Source-Order"), 10, 64)
	if timeErr == nil && orderErr == nil {
		return provenance{id: atTarget.ID, modified: modified, order: order}
	}

	// MinIO returns Hangar's version ids with hyphens added. Hangar's ids are recognizable because
	// they contain the version's time.
	name, _ := record.ParseVersionName(atTarget.ID)
	if own, ok := name.Unhyphenated(); ok && j.target.OverwritesNull() && time.UnixMicro(int64(own.Serial)).Sub(atTarget.Modified).Abs() < 24*time.Hour {
		return provenance{id: own.String(), modified: atTarget.Modified}
	}
	return provenance{id: atTarget.ID, modified: atTarget.Modified}
}

// hasOriginal reports whether the local bucket has the original of a version at the target. Either
// store may have given a null version a substitute id, so null versions are matched by time and
// content.
func (j *job) hasOriginal(ctx context.Context, atTarget *remote.Head, from provenance) (bool, error) {
	if from.id == "" {
		return j.hasEqualVersion(ctx, atTarget, j.metadataOf(atTarget, from))
	}
	if _, named := record.ParseVersionName(from.id); named && from.id != record.NullVersion {
		if o, err := j.original(ctx, from.id); err != nil || o != nil {
			return o != nil, err
		}
	}

	copied := atTarget.Version
	copied.Modified = from.modified
	same := func(o objects.Info) bool {
		switch {
		case markIn(atTarget).made().UnixMilli() == o.Modified.UnixMilli() && j.mode == replication.Replicas && o.Size == atTarget.Size && o.ETag == atTarget.ETag:
			return true // a copy from before versioning was enabled has the target's own id and time
		case from.id == record.NullVersion || o.VersionID == record.NullVersion:
			return copied.SameContent(listed(&o))
		}
		return withoutHyphens(o.VersionID) == withoutHyphens(from.id)
	}
	found, err := j.findVersion(ctx, same)
	return found != nil, err
}

// hasEqualVersion reports whether a local version has the content and the metadata of a version at
// the target that does not name its original.
func (j *job) hasEqualVersion(ctx context.Context, atTarget *remote.Head, theirs objects.Metadata) (bool, error) {
	var readErr error
	found, err := j.findVersion(ctx, func(v objects.Info) bool {
		if readErr != nil || v.Size != atTarget.Size || v.ETag != atTarget.ETag {
			return false
		}
		var o *objects.Original
		o, readErr = j.original(ctx, v.VersionID) // a listing has no metadata
		return readErr == nil && o != nil && sameMetadata(&o.Metadata, theirs, atTarget)
	})
	return found != nil, errors.Join(err, readErr)
}

func withoutHyphens(id string) string { return strings.ReplaceAll(id, "-", "") }

// written reports whether the job's outbox entries show that a client wrote exactly the given
// version.
func (j *job) written(o *objects.Info) bool {
	return j.fromOutbox && slices.ContainsFunc(j.changes, func(c replication.Change) bool {
		return c.Kind == replication.Made && c.Version == o.VersionID && (c.Modified.IsZero() || c.Modified.Equal(o.Modified))
	})
}

// removed reports whether the job's outbox entries show that a client deleted the version with the
// given id. In an unversioned bucket, any deletion of the object counts, regardless of the object's
// content.
func (j *job) removed(id string) bool {
	return j.fromOutbox && slices.ContainsFunc(j.changes, func(c replication.Change) bool {
		return c.Kind == replication.Removed && (c.Version == id || !j.versions)
	})
}

// foreign reports whether an object at the target was replicated from a different bucket.
func (j *job) foreign(atTarget *remote.Head) bool {
	m := markIn(atTarget)
	return m.bucket != "" && m.bucket != j.bucketTag()
}

// checkOverwrite returns an error if the target's current object must not be replaced by the latest
// local version. The parameter `latest` is nil if the local bucket has no version of the object. If
// the policy for newer data is Fetch, checkOverwrite copies a newer object back from the target
// instead of failing.
func (j *plainJob) checkOverwrite(ctx context.Context, latest *objects.Original) error {
	written := latest != nil && j.written(&latest.Info)
	if j.resolution() == catalog.Force || j.mode == replication.History && (written || !j.restored()) {
		return nil
	}

	atTarget, err := j.currentAtTarget(ctx)
	switch {
	case err != nil || atTarget == nil:
		return err
	case j.foreign(atTarget):
		if latest != nil && !latest.DeleteMarker && j.ruleFor(&latest.Info, written) != nil {
			return errOtherSource
		}
		return nil
	}

	from, err := j.provenanceOf(ctx, atTarget)
	if err != nil {
		return err
	}
	rollback, err := j.rolledBack(ctx, atTarget, latest)
	if err != nil {
		return err
	}
	if rollback {
		from = provenance{modified: atTarget.Modified}
	}

	newer := j.isNewer(atTarget, from, latest)
	// An older object that arrived late has either replaced the local one, or was delayed on its way.
	undated := !newer && latest != nil && j.restored() && atTarget.Modified.After(j.remote.RestoredFrom) && atTarget.Modified.After(latest.Modified)
	if written || j.removed(from.id) || !newer && !undated {
		return nil
	}
	if has, err := j.hasCurrent(ctx, atTarget, from, latest); err != nil || has {
		return err
	}
	if undated {
		return errUndated
	}
	return j.handleNewer(ctx, atTarget, from, latest)
}

// hasCurrent reports whether the local bucket has the original of the target's current object. An
// object without hangar-version metadata must equal the latest version: if it equals an earlier
// one, a client may have uploaded that content again.
func (j *plainJob) hasCurrent(ctx context.Context, atTarget *remote.Head, from provenance, latest *objects.Original) (bool, error) {
	if from.id != "" {
		return j.hasOriginal(ctx, atTarget, from)
	}
	theirs := j.metadataOf(atTarget, from)
	return latest != nil && latest.Size == atTarget.Size && latest.ETag == atTarget.ETag && sameMetadata(&latest.Metadata, theirs, atTarget), nil
}

// isNewer reports whether the target's current object was written after the latest local version.
// Unless the bucket was restored, the only evidence is the original's time that replication stored
// in the copy's metadata (see mark.go).
func (j *job) isNewer(atTarget *remote.Head, from provenance, latest *objects.Original) bool {
	switch marked := from.id != "" && !markIn(atTarget).made().IsZero(); {
	case latest == nil:
		return j.restored() && (j.sinceBackup(from.modified) || j.sinceBackup(atTarget.Modified))
	case marked:
		return from.modified.After(latest.Modified)
	}
	return j.restored() && j.sinceBackup(from.modified) && roundedUp(from.modified).After(latest.Modified)
}

// handleNewer handles a newer version at the target. If the policy for newer data is Fetch,
// handleNewer fetches the version in place of the given local version. With any other policy,
// handleNewer returns errNewerCopy.
func (j *job) handleNewer(ctx context.Context, atTarget *remote.Head, from provenance, replaces *objects.Original) error {
	if j.resolution() != catalog.Fetch {
		return errNewerCopy
	}
	return j.countFetch(j.fetch(ctx, atTarget, from, replaces))
}

// mayBeStale reports whether a restore from a backup may have rolled back the tags and locks in the
// local bucket. A target that is added after a restore has no record of that restore. If the target
// preserves version ids (mode Replicas), attribute changes have timestamps. The later changes at
// such a target are therefore also preserved, until a full comparison has found no newer data.
func (j *job) mayBeStale() bool {
	agreed := true
	if j.mode == replication.Replicas {
		j.withState(func(state *replication.State) {
			agreed = state.Mutual || state.Compared != nil && state.Compared.Ahead == 0
		})
	}
	return !j.fromOutbox && (j.restored() || !agreed) && j.resolution() != catalog.Force
}

// attributesDiffer reports whether a copy has tags, a legal hold or a retention that its original lacks.
func attributesDiffer(o *objects.Original, tags map[string]string, lock remote.Lock) bool {
	otherHold := lock.Hold != "" && (lock.Hold == remote.HoldOn) != (o.Hold == objects.Held) // an empty Hold means that the copy never had a legal hold
	return !maps.Equal(tags, tagsOf(o)) || otherHold || stricter(lock, o.Retention) != nil
}

// targetTags reads the tags of a copy at the target. If the target does not support tags,
// targetTags returns the original's tags, so that the tags do not appear to have been removed at
// the target.
func (j *job) targetTags(ctx context.Context, o *objects.Original, id string) (tags map[string]string, err error) {
	if !j.target.Lacks(remote.Tags) {
		tags, err = j.target.Tags(ctx, j.key, id)
	}
	if err == nil && len(tags) == 0 && len(o.Tags) > 0 && j.mayBeStale() {
		_, err = j.target.KeepsTags(ctx)
	}
	if j.target.Lacks(remote.Tags) {
		return tagsOf(o), err
	}
	return tags, err
}

// newerAttributes handles a copy whose tags or locks differ from the original's. If the policy for
// newer data is Fetch, the copy's tags and locks are applied to the original. With any other
// policy, newerAttributes returns errNewerAttributes.
func (j *job) newerAttributes(ctx context.Context, o *objects.Original, tags map[string]string, lock remote.Lock) error {
	if j.resolution() != catalog.Fetch {
		return errNewerAttributes
	}
	return j.countFetch(j.fetchAttributes(ctx, o, tags, lock))
}
