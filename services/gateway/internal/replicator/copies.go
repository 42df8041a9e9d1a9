package replicator

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// This file finds the copies of a version at a target that assigns its own version ids.

const (
	// skew is the maximum clock difference at which S3 accepts a request signature.
	skew = 15 * time.Minute
	// maxMarks is the maximum number of copies whose identifying metadata a session caches.
	maxMarks = 20_000
)

// versionsAtTarget returns the target's versions of the object, newest first.
func (j *plainJob) versionsAtTarget(ctx context.Context) (_ []remote.Version, err error) {
	if j.theirs == nil {
		j.theirs, err = j.target.Versions(ctx, j.key)
	}
	return j.theirs, err
}

// mayBeCopy reports whether a listed version has the size of o and is not older than o, allowing for
// clock skew.
func mayBeCopy(v *remote.Version, o *objects.Info) bool {
	return !v.Marker && v.Size == o.Size && !v.Modified.Before(o.Modified.Add(-skew))
}

// find returns the target's version id for the copy of o, or "" if there is no copy. A version that
// another tool uploaded has no hangar-version metadata, and counts as the copy if its ETag matches.
func (j *plainJob) find(ctx context.Context, o *objects.Info) (id string, err error) {
	versions, err := j.versionsAtTarget(ctx)
	if err != nil {
		return "", err
	}

	for _, v := range versions {
		if !mayBeCopy(&v, o) {
			continue
		}
		theirs, err := j.markAt(ctx, v.ID)
		if err != nil || theirs.matches(o, v.ETag) || theirs == (mark{}) && o.ETag != "" && v.ETag == o.ETag {
			return v.ID, err
		}
	}
	return "", nil
}

// markAt reads the metadata by which a version at the target identifies its original.
func (j *plainJob) markAt(ctx context.Context, id string) (m mark, err error) {
	at, known := [2]string{j.key, id}, false
	j.withState(func(*replication.State) { m, known = j.marks[at] })
	if known {
		return m, nil
	}

	atTarget, err := j.target.Head(ctx, j.key, id)
	if err != nil || atTarget == nil {
		return m, err
	}

	j.withState(func(*replication.State) {
		if len(j.marks) >= maxMarks {
			clear(j.marks)
		}
		j.marks[at] = markIn(atTarget)
	})
	return markIn(atTarget), nil
}

// removeDuplicates removes redundant copies of o. If a target orders a copy below that of an older
// version, the copy is written again, and a session may end before it has removed the first attempt.
// A copy below a delete marker or a newer version is kept, because it is part of the history.
func (j *plainJob) removeDuplicates(ctx context.Context, o *objects.Info) error {
	if j.mode != replication.History {
		return nil
	}
	theirs, err := j.versionsAtTarget(ctx)
	if err != nil {
		return err
	}

	found := false
	for i, v := range theirs {
		if !mayBeCopy(&v, o) || v.ID == record.NullVersion {
			continue
		}
		m, err := j.markAt(ctx, v.ID)
		if err != nil {
			return err
		}
		if m.version != markOf(o) {
			continue
		}

		if found && !theirs[i-1].Marker {
			above, err := j.markAt(ctx, theirs[i-1].ID)
			if err != nil {
				return err
			}
			if made := above.made(); !made.IsZero() && !made.After(m.made()) {
				j.target.RemoveDuplicate(ctx, j.key, v.ID)
				j.theirs = nil
			}
		}
		found = true
	}
	return ctx.Err()
}
