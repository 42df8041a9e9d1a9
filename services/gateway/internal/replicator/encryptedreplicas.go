package replicator

import (
	"context"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// alterEncryptedReplica changes the attributes of a version that MinIO has encrypted. Its requests have no
// timestamps, so a two-way target cannot defend tags or a hold that it has set later.
func (j *job) alterEncryptedReplica(ctx context.Context, o *objects.Original, atTarget *remote.Head) error {
	if o.Hold == objects.Lifted && !j.mayOverwrite(o, o.Changed.Hold) {
		o = new(*o)
		o.Hold = objects.Unheld
	}
	if j.mayBeStale() || j.mayOverwrite(o, o.Changed.Tags) {
		return j.setAttributes(ctx, o, atTarget)
	}

	if missing := missingLock(o, atTarget.Lock); missing != (remote.Lock{}) {
		if err := j.countWrite(j.target.SetLock(ctx, j.key, atTarget.ID, missing)); err != nil {
			return err
		}
	}
	if j.fromOutbox {
		return nil // the target sends its own changes of the tags
	}

	tags, err := j.targetTags(ctx, o, atTarget.ID)
	if err == nil && !maps.Equal(tags, tagsOf(o)) {
		return errNewerAttributes // fetching them could replace later tags of this store
	}
	return err
}

// mayOverwrite reports whether a request without a timestamp may replace an attribute of a replica. At a
// two-way target, only the change that has set the local attribute, at the given time, may do that.
func (j *job) mayOverwrite(o *objects.Original, changedMicros uint64) bool {
	if !j.mutual() || j.resolution() == catalog.Force {
		return true
	}

	const maxQueueDelay = time.Minute // between the timestamp of a local change and its outbox entry
	changed := time.UnixMicro(int64(changedMicros))
	return changedMicros != 0 && !j.compared && slices.ContainsFunc(j.changes, func(c replication.Change) bool {
		return c.Version == o.VersionID && !c.Ahead && (c.Replica || c.Time.Sub(changed) < maxQueueDelay)
	})
}
