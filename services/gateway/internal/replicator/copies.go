package replicator

import (
	"context"
	"slices"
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

// find returns the target's version id for the newest copy of o, or "" if there is no copy. Versions
// that are older than the original are skipped, allowing for clock skew. A version that another tool
// uploaded has no hangar-version metadata, and counts as the copy if its ETag matches.
func (j *plainJob) find(ctx context.Context, o *objects.Info) (id string, err error) {
	if j.theirs == nil {
		if j.theirs, err = j.target.Versions(ctx, j.key); err != nil {
			return "", err
		}
	}

	for _, v := range j.theirs {
		if v.Marker || v.Size != o.Size || v.Modified.Before(o.Modified.Add(-skew)) {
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
	id, err := j.find(ctx, o)
	if err != nil || id == "" {
		return err
	}

	versions := j.theirs[slices.IndexFunc(j.theirs, func(v remote.Version) bool { return v.ID == id }):]
	kept, above := versions[0], versions[0]
	for _, v := range versions[1:] {
		duplicate, err := j.isDuplicate(ctx, &v, &kept, &above)
		if err != nil {
			return err
		}
		if !duplicate {
			above = v
			continue
		}
		j.target.RemoveDuplicate(ctx, j.key, v.ID)
		j.theirs = nil
	}
	return ctx.Err()
}

// isDuplicate reports whether v repeats the newer copy `kept`, and the version directly above v is
// the copy of an older original. A client's edit at the target may keep the mark, so the ETags must
// agree too.
func (j *plainJob) isDuplicate(ctx context.Context, v, kept, above *remote.Version) (bool, error) {
	removable := !v.Marker && !v.Latest && v.ID != kept.ID && v.ID != record.NullVersion
	if !removable || above.Marker || v.Size != kept.Size || v.ETag != kept.ETag {
		return false, nil
	}

	var marks [3]mark
	for i, id := range []string{v.ID, kept.ID, above.ID} {
		var err error
		if marks[i], err = j.markAt(ctx, id); err != nil {
			return false, err
		}
	}
	own, older := marks[0], marks[2]
	return own == marks[1] && older != own && !older.made().IsZero() && !older.made().After(own.made()), nil
}
