package expirer

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// candidate is an object that may have expired versions, and the progress of their deletion.
type candidate struct {
	row table.LiveRow
	// history and latest are set until the noncurrent versions, and the latest one, have been handled.
	history, latest bool
	// from is the start of the next batch. It only moves towards older versions, so new writes do not
	// prolong the work.
	from      record.VersionName
	batchSize int
	failures  int  // consecutive
	counted   bool // in Expirer.Expired
}

// newCandidate returns nil if the head of an object's row shows that no version has expired.
func newCandidate(r rules, row table.LiveRow) (*candidate, error) {
	head, others, err := decodeHead(row.Head)
	if err != nil {
		return nil, err
	}

	bounds := r.historyBounds(row.Key.Key)
	replacedRecently := others == 1 && appearedAt(&head).After(bounds.cutoff)
	history := others > int64(bounds.minKept) && !replacedRecently
	latest := r.latestExpired(row.Key.Key, &head, others)
	if !history && !latest {
		return nil, nil
	}

	from := record.VersionName{Serial: uint64(max(bounds.cutoff.UnixMicro(), 0))}
	return &candidate{row: row, history: history, latest: latest, from: from, batchSize: maxVersions}, nil
}

// decodeHead returns the latest version of an object, and the number of its other versions.
func decodeHead(b []byte) (latest record.ObjectHead, others int64, err error) {
	past, _, err := metaapi.ParsePast(b)
	if err != nil {
		return latest, 0, err
	}
	if past.Hidden {
		past.Count--
	}

	latest, err = record.DecodeObjectHead(b)
	return latest, past.Count, err
}

// These errors end a conditional write without a change.
var (
	errNotExpired = fault.New(fault.Precondition, "no version has expired")
	errContended  = fault.New(fault.Precondition, "clients keep writing the object")
)

// advance makes the next write to an object.
func (e *Expirer) advance(ctx context.Context, r rules, c *candidate) error {
	if c.history {
		return e.expireBatch(ctx, r, c)
	}
	return e.expireLatest(ctx, r, c)
}

// expireBatch deletes the expired versions in the next batch of an object's history.
func (e *Expirer) expireBatch(ctx context.Context, r rules, c *candidate) error {
	if len(r.Notifications) > 0 {
		c.batchSize = min(c.batchSize, maxNotifiedVersions)
	}

	var b batch
	attempts := 0
	err := e.change(ctx, r, c, versions.Store.UpdatePrepared, func(change *versions.Change) (err error) {
		if attempts > maxConflicts && c.batchSize > minVersions {
			return errContended
		}
		attempts++

		if b, err = r.evaluate(change, c.row.Key.Key, c.from, c.batchSize); err != nil {
			return err
		}
		if len(b.expired) == 0 {
			return errNotExpired
		}

		for _, name := range b.expired {
			if _, err := change.Remove(name, false); err != nil {
				return err
			}
		}
		return nil
	})

	switch {
	case errors.Is(err, errContended):
		c.batchSize = max(c.batchSize/4, minVersions) // a shorter attempt fits between two writes
	case err == nil, errors.Is(err, errNotExpired):
		e.Locked.Add(b.locked)
		c.from = b.next
		c.history = b.more
	default:
		return err
	}
	return nil
}

// expireLatest deletes the latest version of an object, or hides it behind a delete marker.
func (e *Expirer) expireLatest(ctx context.Context, r rules, c *candidate) error {
	scanned, _, err := decodeHead(c.row.Head)
	if err != nil {
		return err
	}

	err = e.change(ctx, r, c, versions.Store.Update, func(change *versions.Change) error {
		if change.Row.Value == nil {
			return errNotExpired
		}

		head, others, err := decodeHead(change.Row.Value.Head)
		switch {
		case err != nil:
			return err
		case head.Version != scanned.Version || !r.latestExpired(c.row.Key.Key, &head, others):
			return errNotExpired
		case head.Marker || r.Versioning == setting.Unversioned:
			_, err := change.Remove(head.Name(), false)
			return err
		}
		return change.Mark(r.Versioning == setting.Enabled)
	})

	switch {
	case errors.Is(err, versions.ErrLocked):
		e.Locked.Add(1)
	case err != nil && !errors.Is(err, errNotExpired):
		return err
	}
	c.latest = false
	return nil
}

// updateMethod is versions.Store.Update or UpdatePrepared.
type updateMethod func(versions.Store, context.Context, versions.Location, func(*versions.Change) error) (versions.Outcome, error)

// peers returns the ids of the targets that are Hangars, which may replicate back, and must then not send
// an expired version again.
func (r rules) peers() (ids []string) {
	for _, target := range r.Remotes {
		if r.Versioning != setting.Unversioned && target.Identity != "" && target.Identity != string(replication.Foreign) {
			ids = append(ids, target.ID)
		}
	}
	return ids
}

// change updates an object, queues its events, and queues the blocks of deleted versions for release.
func (e *Expirer) change(ctx context.Context, r rules, c *candidate, update updateMethod, decide func(*versions.Change) error) error {
	at := versions.Location{Bucket: r.ID, Key: c.row.Key.Key}
	notifier := events.Tell(ctx, &events.Occasion{Expired: true}, e.Meter, r.Notifications, at, e.Versions.Now)
	copies := replication.Tell(ctx, "", e.Meter, r.RemotesOf(at.Key), at, e.Versions.Now)
	copies.Expires, copies.Peers = true, r.peers() // replication targets apply their own lifecycle rules

	store := e.Versions
	store.Rows = metaapi.Scope{Admission: metaapi.Internal, Notes: copies.Notes(notifier.Notes())}.Bind(store.Rows)
	out, err := update(store, ctx, at, copies.Deciding(notifier.Deciding(decide)))
	if err != nil {
		return err
	}

	if !c.counted {
		c.counted = true
		e.Expired.Add(1)
	}

	e.mu.Lock()
	for i := range out.Removed {
		if h := &out.Removed[i]; h.Blocks || h.Manifests {
			e.released = append(e.released, blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: h.Version})
		}
	}
	e.mu.Unlock()
	return e.Versions.Tidy(ctx, out)
}
