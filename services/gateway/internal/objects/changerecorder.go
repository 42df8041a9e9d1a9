package objects

import (
	"context"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// changeRecorder adds outbox entries for event notifications and replication to the write of an
// object's row. The embedded events.Teller is nil if there is no notification to record.
type changeRecorder struct {
	*events.Teller
	s        *storage
	meter    *outbox.Meter
	occasion *events.Occasion
	at       Location
	rules    setting.Notifications
	// replicas records the outbox entries for the object's replication targets.
	replicas replication.Teller
}

// remotes returns the ids of the object's current replication targets.
func (t *changeRecorder) remotes() []string {
	return t.s.cfg.Remotes.Of(t.at.Bucket, t.at.Key)
}

// scope returns the caller's scope with the outbox records, for the write of the object's row.
func (t *changeRecorder) scope() metaapi.Scope {
	scope := t.s.rows.Scope()
	scope.Notes = t.replicas.Notes(t.Notes())
	return scope
}

// rows returns the rows for the write of the object's row.
func (t *changeRecorder) rows() metaapi.Rows { return t.scope().Bind(&t.s.rows) }

// Replaces records that the given value replaces the object's whole row. A nil value deletes the
// row.
func (t *changeRecorder) Replaces(value *metaapi.Value) error {
	t.replicas.Replaces(value)
	return t.Teller.Replaces(value)
}

// Deciding wraps a function that updates an object's versions, so that the function's changes are
// recorded.
func (t *changeRecorder) Deciding(decide func(*versions.Change) error) func(*versions.Change) error {
	return t.replicas.Deciding(t.Teller.Deciding(decide))
}

// committed must be called after the write has taken effect, and before the write is acknowledged.
// The parameter `tag` is the write's logical timestamp. committed records outbox entries for
// notification rules and replication targets that were added during the write. No rule is missed:
// if a rule was in force before the metadata nodes accepted the write, the nodes made this process
// load the rule first (see metaapi.Admission). The callback replays the write's changes into
// another events.Teller.
func (t *changeRecorder) committed(ctx context.Context, tag register.Tag, again func(*events.Teller) error) error {
	t.notifyWatchers(ctx, tag, again)
	if remotes := t.remotes(); len(remotes) > 0 {
		if err := t.replicas.Late(ctx, &t.s.internal.rows, remotes, tag); err != nil {
			return err
		}
		t.s.cfg.Remotes.Wake(t.at.Bucket)
	}

	if t.Teller != nil {
		t.s.cfg.Events.Wake(t.at.Bucket)
	}

	now := t.s.cfg.Buckets.Notifications(t.at.Bucket)
	if len(now) == 0 || now.Equal(t.rules) {
		return nil
	}

	late := events.Tell(ctx, t.occasion, t.meter, now, t.at.object(), t.s.wallClock)
	if late == nil {
		return nil
	}
	if err := again(late); err != nil {
		return err
	}
	return late.Leave(ctx, &t.s.internal.rows, record.ObjectKey(t.at.Bucket, t.at.Key), tag)
}

// notifyWatchers sends the write's changes to the clients that watch the bucket.
func (t *changeRecorder) notifyWatchers(ctx context.Context, tag register.Tag, again func(*events.Teller) error) {
	w := t.s.cfg.Watchers
	if !w.Watched(t.at.Bucket) {
		return
	}

	seen := events.Watch(t.occasion, t.at.object(), t.s.wallClock)
	err := again(seen)
	var changes []outbox.Entry
	if err == nil {
		changes, err = seen.Seen(tag)
	}
	if err != nil {
		t.s.log.WarnContext(ctx, "cannot notify the watchers of a bucket of a change", "bucket", t.at.Bucket, "error", err)
		return
	}
	w.Publish(ctx, t.at.Bucket, changes)
}
