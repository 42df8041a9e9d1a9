// Package expirer deletes objects and versions according to the lifecycle rules of their buckets.
// Each metadata node scans its own rows. The replicas of a partition take daily turns in applying
// the rules, so an offline node delays expiry only briefly. Every deletion is a conditional write
// at a quorum, which requires that the object is unchanged since the rules were evaluated, and that
// the version is not locked.
package expirer

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// pageRows is the number of rows that one call of Step examines.
	pageRows = 1000
	// maxStepTime is the time after which Step returns early if its deletions are slow.
	maxStepTime = 500 * time.Millisecond
	// maxParallel is the number of objects that are changed concurrently.
	maxParallel = 16
	// maxVersions is the maximum number of an object's versions that one write deletes.
	maxVersions = 1000
	// maxNotifiedVersions replaces maxVersions in buckets with event notifications, where each
	// deleted version causes an event.
	maxNotifiedVersions = 20
)

// Rows lists the node's local rows. *table.Table implements it.
type Rows interface {
	Live(at table.Cursor, first, last metaapi.Table, limit int) (found []table.LiveRow, next table.Cursor, end bool, err error)
}

// Buckets lists the cluster's buckets with their lifecycle rules. *control.View implements it.
type Buckets interface {
	Bucket(id object.BucketID) *catalog.Bucket
	BucketIDs() []object.BucketID
}

// Expirer applies lifecycle rules. It is not safe for concurrent use.
type Expirer struct {
	Self     object.NodeID
	Rows     Rows
	Ring     func() *layout.Ring
	Versions versions.Store
	// Meter reports whether the outboxes have room for more events. Nil means no limit.
	Meter *outbox.Meter
	// Buckets returns the buckets with their current rules. Errors: Unavailable.
	Buckets func(ctx context.Context) (Buckets, error)
	// Release tells the block nodes that the blocks of deleted versions may no longer be needed.
	Release func(context.Context, ...blockapi.Released)

	mu sync.Mutex
	// released lists the deleted versions that have yet to be passed to Release. The list is guarded
	// by mu.
	released []blockapi.Released

	// These statistics count from the start of the process.
	Examined, Expired, Locked atomic.Int64
}

// parseCursor splits a cursor into the current bucket and the position within that bucket.
func parseCursor(cursor []byte) (b object.BucketID, at table.Cursor, begun bool) {
	if len(cursor) < len(b) {
		return b, nil, false
	}
	return object.BucketID(cursor), cursor[len(b):], true
}

// Step applies the lifecycle rules to one page of rows, starting at the cursor and skipping buckets
// without rules. It returns the next cursor, and whether all buckets are done. It is safe to repeat
// a step.
func (e *Expirer) Step(ctx context.Context, cursor []byte) (next []byte, end bool, err error) {
	ring := e.Ring()
	if ring == nil {
		return cursor, false, fault.New(fault.Unavailable, "no layout is known yet")
	}

	v, err := e.Buckets(ctx)
	if err != nil {
		return cursor, false, err
	}

	id, at, begun := parseCursor(cursor)
	b := v.Bucket(id)
	if !begun || b == nil || !hasRules(b) {
		if b = nextBucket(v, id, begun); b == nil {
			return cursor, true, nil
		}
		at = nil
	}

	at, done, err := e.page(ctx, b, ring, at)
	if err != nil {
		return cursor, false, err
	}
	if done {
		if b = nextBucket(v, b.ID, true); b == nil {
			return nil, true, nil
		}
		at = nil
	}
	return append(bytes.Clone(b.ID[:]), at...), false, nil
}

func hasRules(b *catalog.Bucket) bool {
	return b.State == catalog.BucketActive && expiry.Objects(b.Lifecycle)
}

// nextBucket returns the next bucket after the given id that has lifecycle rules. If the parameter
// `begun` is false, it returns the first bucket with lifecycle rules.
func nextBucket(v Buckets, id object.BucketID, begun bool) (next *catalog.Bucket) {
	for _, other := range v.BucketIDs() {
		if begun && bytes.Compare(other[:], id[:]) <= 0 || next != nil && bytes.Compare(other[:], next.ID[:]) > 0 {
			continue
		}
		if b := v.Bucket(other); b != nil && hasRules(b) {
			next = b
		}
	}
	return next
}

// page applies the lifecycle rules to one page of a bucket's rows, and reports whether the bucket
// is done. After an error, the returned cursor is meaningless.
func (e *Expirer) page(ctx context.Context, b *catalog.Bucket, ring *layout.Ring, at table.Cursor) (next table.Cursor, end bool, err error) {
	if len(at) == 0 {
		at = table.KeyCursor(metaapi.Objects, b.ID, "")
	}

	rows, next, end, err := e.Rows.Live(at, metaapi.Objects, metaapi.Objects, pageRows)
	if err != nil {
		return at, false, err
	}

	now, err := e.Versions.ConfirmedTime(ctx)
	if err != nil {
		return at, false, err
	}

	began := time.Now()
	today := int(now.Unix() / (24 * 60 * 60))
	due := make([]action, 0, maxParallel)
	for i := range rows {
		row := &rows[i]
		from, any := expiry.From(b.Lifecycle, row.Key.Key)
		if row.Key.Bucket != b.ID || !any {
			end = true
			break
		}
		if from != row.Key.Key {
			next = table.KeyCursor(metaapi.Objects, b.ID, from)
			end = false
			break
		}

		e.Examined.Add(1)
		set := ring.Sets(layout.OfRow(row.Key.Bucket, row.Key.Key, ring.Bits))[0]
		if len(set) == 0 || set[today%len(set)] != e.Self {
			continue
		}

		act, err := e.plan(b, row, now)
		if err != nil {
			return at, false, err
		}
		if act == nil {
			continue
		}
		if due = append(due, action{row.Key, act}); len(due) < maxParallel {
			continue
		}

		if again, err := e.runActions(ctx, due); err != nil || again != nil {
			return again, false, err
		}
		due = due[:0]
		if time.Since(began) > maxStepTime {
			return table.RowCursor(row.Key), false, nil
		}
	}

	if again, err := e.runActions(ctx, due); err != nil || again != nil {
		return again, false, err
	}
	return next, end, nil
}

// action deletes the expired versions of one object. The action's function reports whether the
// object may have more expired versions.
type action struct {
	row metaapi.RowKey
	do  func(context.Context) (more bool, err error)
}

// runActions runs actions concurrently, so that they share disk syncs, and then releases the blocks
// of the deleted versions. It returns the cursor of an object that has more expired versions, or
// nil if there is no such object.
func (e *Expirer) runActions(ctx context.Context, all []action) (again table.Cursor, err error) {
	more, errs := make([]bool, len(all)), make([]error, len(all))
	var acting sync.WaitGroup
	for i := range all {
		acting.Go(func() { more[i], errs[i] = all[i].do(ctx) })
	}
	acting.Wait()
	if len(e.released) > 0 {
		e.Release(ctx, e.released...)
		e.released = nil
	}

	if i := slices.Index(more, true); i >= 0 {
		again = table.KeyCursor(metaapi.Objects, all[i].row.Bucket, all[i].row.Key)
	}
	return again, errors.Join(errs...)
}

// plan evaluates the lifecycle rules for an object, and returns a function that deletes the
// object's expired versions. It returns nil if no version can have expired.
func (e *Expirer) plan(b *catalog.Bucket, row *table.LiveRow, now time.Time) (act func(context.Context) (more bool, err error), err error) {
	past, _, err := metaapi.ParsePast(row.Head)
	if err != nil {
		return nil, err
	}

	head, err := record.DecodeObjectHead(row.Head)
	if err != nil {
		return nil, err
	}

	others := past.Count
	if past.Hidden {
		others--
	}

	var due []record.VersionName
	mark := false
	switch latest := describe(b, row.Key.Key, &head); {
	case head.Marker && others == 0 && expiry.Marker(b.Lifecycle, latest).Passed(now):
		due = append(due, head.Name())
	case head.Marker || !expiry.Current(b.Lifecycle, latest).Passed(now):
	case b.Versioning == setting.Unversioned:
		due = append(due, head.Name())
	default:
		mark = true
	}

	old := others > 0 && expiry.Versions(b.Lifecycle)
	if len(due) == 0 && !mark && !old {
		return nil, nil
	}

	return func(ctx context.Context) (more bool, err error) {
		if old {
			most := maxVersions
			if len(b.Notifications) > 0 {
				most = maxNotifiedVersions
			}
			past, err := e.noncurrent(ctx, b, row.Key, most, now)
			if err != nil {
				return false, err
			}
			due = append(due, past...)
			more = len(past) == most
		}

		if len(due) == 0 && !mark {
			return false, nil
		}
		return more, e.change(ctx, b, row, func(c *versions.Change) error {
			if err := remove(c, due); err != nil || !mark {
				return err
			}
			return c.Mark(b.Versioning == setting.Enabled)
		})
	}, nil
}

// remove deletes the given versions, except for versions under Object Lock. It returns ErrLocked if
// all given versions are locked.
func remove(c *versions.Change, due []record.VersionName) error {
	locked := 0
	for _, name := range due {
		_, err := c.Remove(name, false)
		if errors.Is(err, versions.ErrLocked) {
			locked++
		} else if err != nil {
			return err
		}
	}
	if locked > 0 && locked == len(due) {
		return versions.ErrLocked
	}
	return nil
}

// describe converts a version into the input of lifecycle rules. Encrypted tags are included only
// if a rule filters on them.
func describe(b *catalog.Bucket, key string, h *record.ObjectHead) *expiry.Version {
	v := &expiry.Version{Key: key, Size: h.Size, Modified: h.Modified}
	for _, t := range h.Tags.List() {
		if t.Key != "" {
			v.Tags = append(v.Tags, setting.Tag(t))
		} else if opened, ok := b.RuleTagOf(t.Value); ok {
			v.Tags = append(v.Tags, opened)
		}
	}
	return v
}

// noncurrent lists an object's noncurrent versions that are due to expire, up to the given maximum
// number.
func (e *Expirer) noncurrent(ctx context.Context, b *catalog.Bucket, row metaapi.RowKey, most int, now time.Time) (due []record.VersionName, err error) {
	at := versions.Location{Bucket: row.Bucket, Key: row.Key}
	var after *record.VersionName
	var since time.Time // when the next newer version appeared
	for n, more := -1, true; more && len(due) < most; {
		var page []record.ObjectHead
		if page, more, err = e.Versions.List(ctx, at, after, pageRows); err != nil {
			return nil, err
		}

		for i := range page {
			if h := &page[i]; n >= 0 && len(due) < most && expiry.Noncurrent(b.Lifecycle, describe(b, at.Key, h), noncurrentSince(h, since), n).Passed(now) {
				if versions.Locked(h, now) {
					e.Locked.Add(1)
				} else {
					due = append(due, h.Name())
				}
			}
			n = n + 1
			since = appearedAt(&page[i])
			after = new(page[i].Name())
		}
	}
	return due, nil
}

// noncurrentSince returns when version h became noncurrent in this store, given the time at which
// the next newer version was created. A version that arrived after the creation of its successor
// counts as noncurrent from its arrival.
func noncurrentSince(h *record.ObjectHead, replaced time.Time) time.Time {
	if arrived := time.UnixMicro(int64(h.Arrived)); arrived.After(replaced) {
		return arrived
	}
	return replaced
}

// appearedAt returns when a version appeared in this store. The modification time is not enough:
// replicated, imported and restored versions carry the times of their originals, which the sender
// can choose freely.
func appearedAt(h *record.ObjectHead) time.Time {
	if t := time.UnixMicro(int64(max(h.Serial, h.Arrived))); t.After(h.Modified) {
		return t
	}
	return h.Modified
}

// errChanged aborts the expiry of an object that has changed since the rules were evaluated.
var errChanged = fault.New(fault.Precondition, "the object has changed")

// change updates an object unless its row has changed since it was scanned, and queues the blocks
// of deleted versions for release.
func (e *Expirer) change(ctx context.Context, b *catalog.Bucket, row *table.LiveRow, how func(*versions.Change) error) error {
	at := versions.Location{Bucket: row.Key.Bucket, Key: row.Key.Key}
	notifier := events.TellOn(ctx, &events.Occasion{Expired: true}, e.Meter, b.Notifications, at, e.Versions.Now)
	copies := replication.TellFrom(ctx, "", e.Meter, b.RemotesOf(at.Key), at, e.Versions.Now)
	copies.KeepsRemoved = true // replication targets apply their own lifecycle rules

	store := e.Versions
	store.Rows = metaapi.Scope{Admission: metaapi.Internal, Notes: copies.Notes(notifier.Notes())}.Bind(store.Rows)
	out, err := store.Update(ctx, at, copies.Deciding(notifier.Deciding(func(c *versions.Change) error {
		if c.Row.Value == nil || !bytes.Equal(c.Row.Value.Head, row.Head) {
			return errChanged
		}
		return how(c)
	})))
	switch {
	case errors.Is(err, versions.ErrLocked):
		e.Locked.Add(1)
		return nil
	case errors.Is(err, errChanged), errors.Is(err, versions.ErrNoSuchVersion):
		return nil
	case err != nil:
		return err
	}
	e.Expired.Add(1)
	for i := range out.Removed {
		if h := &out.Removed[i]; h.Blocks || h.Manifests {
			e.mu.Lock()
			e.released = append(e.released, blockapi.Released{Bucket: row.Key.Bucket, Key: row.Key.Key, Version: h.Version})
			e.mu.Unlock()
		}
	}
	return e.Versions.Tidy(ctx, out)
}
