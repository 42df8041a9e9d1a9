package objects

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// versionChange is a change to the versions of an object. The caller commits the field update, alone
// or in a batch, and then calls cleanUp and announce.
type versionChange struct {
	s        *committer
	recorder *changeRecorder
	update   *versions.Pending

	last *versions.Change // the latest attempt
	// removing is a time shortly before that attempt committed. It is set only if versions were removed.
	removing time.Time
}

func (s *committer) planChange(ctx context.Context, at Location, decide func(*versions.Change) error) *versionChange {
	v := &versionChange{s: s, recorder: s.newChangeRecorder(ctx, at)}
	store := s.versions
	store.Rows = v.recorder.rows()
	v.update = store.Plan(ctx, at.object(), v.recorder.Deciding(func(c *versions.Change) error {
		v.last = c
		if err := s.checker.authorizeChange(ctx, at, c); err != nil {
			return err
		}
		err := decide(c)
		if len(c.Removed()) > 0 {
			v.removing = s.wallClock()
		}
		return err
	}))
	return v
}

// write returns the change of the object's row, for a batch.
func (v *versionChange) write() metaapi.Change {
	at := v.recorder.at
	return metaapi.Change{Key: record.ObjectKey(at.Bucket, at.Key), Decide: v.update.Decide, Scope: new(v.recorder.scope())}
}

// These messages report a failed cleanUp.
const (
	tidyFailed    = "cannot remove the rows of a deleted version; the versions repair will remove them"
	erasureFailed = "cannot record that an object has lost all versions; a rewind will not report it"
)

// cleanUp deletes obsolete rows and records erasures, through rows of the internal scope.
func (v *versionChange) cleanUp(ctx context.Context, rows metaapi.Rows, out versions.Outcome) {
	if len(out.Removed) == 0 && !out.HasObsoleteRows() {
		return
	}

	clean, done := cleanupContext(ctx)
	defer done()
	v.s.logCleanup(ctx, tidyFailed, versions.Store{Rows: rows}.Tidy(clean, out))
	v.s.logCleanup(ctx, erasureFailed, v.recordErasure(clean, rows))
}

// recordErasure saves the facts that a rewind needs about the removed versions.
func (v *versionChange) recordErasure(ctx context.Context, rows metaapi.Rows) error {
	at := v.recorder.at
	if len(v.last.Removed()) == 0 || v.s.versioning(at.Bucket) != Enabled {
		return nil
	}

	records := pointintime.Records{Rows: rows, Bucket: at.Bucket}
	return records.RecordRemovals(ctx, at.Key, v.last, v.removing)
}

// announce releases the content of removed versions, and reports the change to watchers,
// notification targets and replication.
func (v *versionChange) announce(ctx context.Context, out versions.Outcome) error {
	for i := range out.Removed {
		v.s.collector.released(v.recorder.at, &out.Removed[i], out.Settled != nil)
	}
	return v.recorder.committed(ctx, out.Tag, func(late *events.Teller) error {
		return late.Deciding(func(*versions.Change) error { return nil })(v.last)
	})
}
