// Package migrate copies buckets from one S3 store to another: settings, objects with their
// metadata and tags, and versions. Data that the target already has is skipped. A copy can
// therefore be repeated after an interruption, and once more before the old store is retired.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Options configure Bucket.
type Options struct {
	// Parallel is the number of objects or parts that are copied concurrently; the default is 16.
	// Small objects are copied with four times the parallelism.
	Parallel int
	// KeyID is the access key that every run uses for the target. The key identifies the multipart
	// uploads of earlier runs, which are then resumed. KeyID may be empty.
	KeyID string
	// KeepIDs preserves version ids if the target supports that. Set KeepIDs only if the target is a
	// Hangar server.
	KeepIDs bool
	// Overwrite replaces objects and settings that differ in the target, and objects that it cannot read.
	Overwrite bool
	// Delete deletes objects and versions that exist only in the target.
	Delete bool
	// Partial skips the versions, tags, locks and settings that the source's access key may not read,
	// instead of failing.
	Partial bool
	// SourceName and TargetName address the bucket in each store, if not by its name.
	SourceName, TargetName string
	// Notes is the state that earlier runs have saved. It may be nil.
	Notes *Notes
	// Takeover leaves the settings that must follow the objects to Finish, and copies notifications.
	Takeover bool
	// Progress is called periodically, and OnOutcome is called once for each version. Either callback
	// may be nil. The callbacks are never called concurrently.
	Progress  func(Copied)
	OnOutcome func(Outcome)
}

// StatusLost is the HTTP status by which a source reports that an object is permanently unreadable.
const StatusLost = http.StatusUnprocessableEntity

// migration is the state of copying one bucket.
type migration struct {
	from, to                           *remote.Bucket
	versioned                          bool
	keepsIDs                           bool // the target preserves version ids
	locked                             bool // the source bucket has Object Lock
	targetRules                        setting.Lifecycle
	sourceVersioning, targetVersioning types.BucketVersioningStatus // as they were before the copy
	visibility                         visibility
	suspend                            bool          // versioning is enabled in the target only for the copy
	skew                               time.Duration // how far the target's clock is ahead of the source's clock
	o                                  Options
	slots                              chan struct{} // semaphore that limits concurrent transfers
	cancel                             context.CancelCauseFunc
	progress                           rate.Sometimes // limits the calls of o.Progress
	opaqueETag                         atomic.Bool    // the source has ETags that only look like an MD5
	inventedETags                      atomic.Int64   // counts the objects for which MinIO has made an ETag up
	failuresInRow                      atomic.Int64   // consecutive transient or errHidden failures
	ledger                             ledger.Ledger
	recorded                           sync.Map // the settings in the ledger

	mu   sync.Mutex
	done Copied // guarded by mu
}

// Buckets lists the buckets of a store.
func Buckets(ctx context.Context, of Store) (remote.BucketList, error) {
	store, err := of.Open("")
	if err != nil {
		return remote.BucketList{}, err
	}
	defer store.Close()
	return store.DescribeBuckets(ctx)
}

// Bucket copies a bucket, and creates it in the target if necessary. An error means that the copy
// stopped early. Failures of single objects are reported in Copied instead.
func Bucket(ctx context.Context, from, to Store, name string, o Options) (Copied, error) {
	return run(ctx, from, to, name, o, func(ctx context.Context, m *migration) error {
		m.copySettings(ctx, settings)
		err := m.objects(ctx)
		if err == nil && !o.Takeover {
			m.copySettings(ctx, finalSettings)
		}
		return err
	})
}

// Finish copies the settings that Bucket has left out because of Options.Takeover.
func Finish(ctx context.Context, from, to Store, name string, o Options) (Copied, error) {
	return run(ctx, from, to, name, o, func(ctx context.Context, m *migration) error {
		m.copySettings(ctx, finalSettings)
		return nil
	})
}

// run prepares both buckets, and calls the given step.
func run(parent context.Context, from, to Store, name string, o Options, step func(context.Context, *migration) error) (Copied, error) {
	const defaultParallel = 16
	o.Parallel = cmp.Or(o.Parallel, defaultParallel)
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)

	m := &migration{o: o, slots: make(chan struct{}, o.Parallel), cancel: cancel, done: Copied{Bucket: name}}
	m.opaqueETag.Store(o.Notes.Get(inventedNote) != "")
	m.progress.Interval = time.Second / 10
	var err error
	if m.from, err = from.Open(cmp.Or(o.SourceName, name)); err != nil {
		return m.done, err
	}
	defer m.from.Close()

	if m.to, err = to.Open(cmp.Or(o.TargetName, name)); err != nil {
		return m.done, err
	}
	defer m.to.Close()

	if err = m.prepare(ctx); err == nil {
		err = step(ctx, m)
	}
	m.restoreVersioning(ctx)
	if err != nil {
		err = fmt.Errorf("bucket %s: %w", name, cancelCause(ctx, err))
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	return m.result(), err
}

// acquireSlot waits until another transfer may start. The caller must call the returned function
// when the transfer has finished.
func (m *migration) acquireSlot() (release func()) {
	m.slots <- struct{}{}
	return func() { <-m.slots }
}

// update changes the counters under the lock, and reports progress.
func (m *migration) update(change func(*Copied)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.done)
	if m.o.Progress != nil {
		m.progress.Do(func() { m.o.Progress(m.result()) })
	}
}

// fail reports a version that was not copied. After 100 consecutive failures that are not specific
// to an object, the copy of the bucket is canceled.
func (m *migration) fail(key string, v version, err error) {
	const enough = 100
	m.report(key, v, ResultFailed, errorText(err))
	if !remote.Transient(err) && !errors.Is(err, errHidden) {
		m.failuresInRow.Store(0)
	} else if m.failuresInRow.Add(1) == enough {
		m.cancel(fmt.Errorf("%d objects in a row could not be copied, the last one because of: %s", enough, errorText(err)))
	}
}

// objects merges the listings of both buckets in key order, and copies or reports each difference.
func (m *migration) objects(ctx context.Context) error {
	var work errgroup.Group
	work.SetLimit(smallFactor * m.o.Parallel)
	there := newCursor(ctx, m.to, m.versioned)
	here := newCursor(ctx, m.from, m.versioned)
	passed := func(h history) {
		if h.exists() {
			work.Go(func() error { m.handleExtraObject(ctx, h); return nil })
		}
	}

	walk := func() error {
		for ctx.Err() == nil {
			old, ok, err := here.next()
			if err != nil || !ok {
				return err
			}
			have, err := there.find(old.key, passed)
			if err != nil {
				return err
			}
			unsure := len(have.versions) == 0 && (here.unordered || there.unordered)
			work.Go(func() error { m.object(ctx, old, have, unsure); return nil })
		}
		return ctx.Err()
	}

	err := walk()
	if err == nil {
		err = there.rest(passed)
	}
	return errors.Join(err, work.Wait(), ctx.Err())
}

// object copies the versions of one object that the target lacks. If the parameter `unsure` is
// true, the target may have the object although the target's listing did not show it.
func (m *migration) object(ctx context.Context, old, have history, unsure bool) {
	release, err := m.to.Reserve(ctx, old.key)
	if err != nil {
		m.count(old)
		m.fail(old.key, old.versions[len(old.versions)-1], err)
		return
	}
	defer release()

	if unsure {
		if have, err = m.readHistory(ctx, m.to, old.key); err != nil {
			m.fail(old.key, old.versions[0], err)
			return
		}
	}

	if m.keepsIDs && m.objectByID(ctx, old, have) {
		return
	}
	m.count(old)
	if err := m.excludeStaleCopies(ctx, old, have); err != nil {
		m.fail(old.key, old.versions[len(old.versions)-1], err)
		return
	}
	d := m.compare(ctx, old, have)

	for d.rewrite { // newer versions are written again only for an old version that can be read
		v := d.missing[0]
		if _, err = m.gone(ctx, old.key, v.ID); v.Marker || !isRefusal(err) {
			break
		}
		m.fail(old.key, v, err)
		old.versions = slices.DeleteFunc(slices.Clone(old.versions), func(w version) bool { return w == v })
		if len(old.versions) == 0 {
			return
		}
		d = m.compare(ctx, old, have)
	}

	expired := m.expired(old, have)
	for _, v := range old.versions[:len(old.versions)-len(d.missing)] {
		m.reportPresent(ctx, old.key, v, have, cmp.Or(expired[v.ID], ResultSame))
	}

	switch prune := m.versioned && m.o.Delete; {
	case !d.changed || prune:
	case !m.o.Overwrite:
		m.reportChanged(old.key, d)
		return
	case len(d.missing) == 0:
		d.missing = old.versions[len(old.versions)-1:]
	}

	if !m.write(ctx, old, have, d) || !m.versioned || len(d.extra) == 0 {
		return
	}
	if m.o.Delete {
		m.prune(ctx, old.key)
		return
	}

	for _, v := range d.extra {
		m.report(old.key, v, ResultExtra, "")
	}
}

// count adds the versions of an object to the totals of the source.
func (m *migration) count(old history) {
	m.update(func(c *Copied) {
		for _, v := range old.versions {
			c.Objects++
			c.Bytes += v.Size
		}
	})
}

// reportChanged reports an object that has changed in the target and is not overwritten.
func (m *migration) reportChanged(key string, d difference) {
	for _, v := range d.missing {
		m.report(key, v, ResultChanged, "")
	}
	if !m.versioned {
		return
	}
	for i, v := range d.extra {
		if i == len(d.extra)-1 && len(d.missing) == 0 {
			m.report(key, v, ResultChanged, "")
		} else {
			m.report(key, v, ResultExtra, "")
		}
	}
}

// write copies the missing versions in order, and reports whether it reached the end of the list.
func (m *migration) write(ctx context.Context, old, have history, d difference) bool {
	var over *version
	if n := len(have.versions); n > 0 {
		over = &have.versions[n-1]
	}

	for i, v := range d.missing {
		later := over != nil && !v.Modified.After(over.Modified)
		if m.versioned && later && (i > 0 || !d.rewrite) {
			v.Modified = over.Modified.Add(time.Millisecond) // some S3 servers order versions by their times
		}

		done, lost := m.copyVersion(ctx, old.key, v, over)
		if lost && (i > 0 || !d.rewrite) {
			continue
		}
		if !done {
			if i > 0 && d.rewrite { // the newest version was current in the target, so make that version current again
				ctx, done := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
				defer done()
				m.copyVersion(ctx, old.key, d.missing[len(d.missing)-1], over)
			}
			for _, later := range d.missing[i+1:] {
				if ctx.Err() == nil && !d.rewrite {
					m.report(old.key, later, ResultFailed, "an older version must be copied first")
				}
			}
			return false
		}
		over = &v
	}
	return true
}

// prune permanently deletes the target's versions that the source does not have. The versions are
// first read again from both stores, because the listings may be stale.
func (m *migration) prune(ctx context.Context, key string) {
	old, have, err := m.rereadHistories(ctx, key)
	if err != nil {
		m.fail(key, version{}, err)
		return
	}
	if len(old.versions) == 0 { // treat the object as missing from the source's listing
		m.handleExtraObject(ctx, have)
		return
	}

	d, err := m.compareForDeletion(ctx, old, have)
	if err != nil {
		m.fail(key, version{}, err)
		return
	}
	if len(d.missing) > 0 {
		return // the object is still changing; leave it to the next run
	}

	for _, v := range d.extra {
		m.reportDeletion(key, v, m.to.Delete(ctx, key, v.ID))
	}
}

// compareForDeletion matches versions by id if the target has them all under their ids. Nothing else
// distinguishes writes of the same content within one second.
func (m *migration) compareForDeletion(ctx context.Context, old, have history) (difference, error) {
	if m.keepsIDs {
		d, ok := old.differenceByID(have, len(m.expired(old, have)) > 0, time.Now())
		if ok && len(d.missing) == 0 {
			return d, nil
		}
	}

	if err := m.excludeStaleCopies(ctx, old, have); err != nil {
		return difference{}, err
	}
	return m.compare(ctx, old, have), nil
}

// compare wraps history.diff. If the newest versions differ only in their ETags, compare checks
// whether the source's ETag is opaque (not an MD5 of the content). After finding one opaque ETag,
// the migration treats all ETags of the source as opaque.
func (m *migration) compare(ctx context.Context, old, have history) difference {
	for i := range old.versions {
		old.versions[i].opaqueETag = m.opaqueETag.Load()
	}

	d := old.diff(have, len(m.expired(old, have)) > 0, m.skew)
	if !d.changed || m.opaqueETag.Load() {
		return d
	}

	v, w := old.versions[len(old.versions)-1], have.versions[len(have.versions)-1]
	if v.Marker || !v.SameWrite(&w.Version) {
		return d
	}
	if head, err := m.from.Head(ctx, old.key, ""); err != nil || head == nil || !head.OpaqueETag() {
		return d
	}
	m.opaqueETag.Store(true)
	return m.compare(ctx, old, have)
}

// copyVersion copies a version, with retries. The result `done` is true if the next version may be
// copied. The result `lost` is true if the source cannot deliver the given version.
func (m *migration) copyVersion(ctx context.Context, key string, v version, over *version) (done, lost bool) {
	c := &versionCopy{migration: m, key: key, version: v, over: over}
	bySize, err := retry(ctx, func() (bool, error) { return c.copy(ctx) })
	switch {
	case errors.Is(err, errGone):
		m.update(func(c *Copied) { c.Objects--; c.Bytes -= v.Size })
		return true, false
	case errors.Is(err, errWritten):
		m.report(key, v, ResultChanged, "")
		return true, false
	case err != nil:
		if ctx.Err() == nil {
			m.fail(key, v, err)
		}
		_, lost = errors.AsType[refusedError](err)
		return false, lost
	case bySize:
		m.report(key, v, ResultBySize, "")
	default:
		m.report(key, v, ResultCopied, "")
	}
	m.failuresInRow.Store(0)
	return true, false
}

// refusedError is a source's refusal that concerns one version, and that a retry would meet again:
// the version is lost, archived, or encrypted with a key that is not available.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

// isRefusal reports whether a store has rejected this particular request, and would do so again.
func isRefusal(err error) bool {
	return remote.Status(err) != 0 && !remote.General(err) && !remote.Transient(err)
}

// markRefusal wraps the error of a request for a source version, if it is a refusal.
func markRefusal(err error) error {
	if isRefusal(err) {
		return refusedError{err}
	}
	return err
}

// readHistory reads the versions of one object from a store.
func (m *migration) readHistory(ctx context.Context, in *remote.Bucket, key string) (h history, err error) {
	if !m.versioned {
		head, err := in.Head(ctx, key, "")
		if err != nil || head == nil {
			return h, err
		}
		return history{key, []version{{Version: head.Version}}}, nil
	}

	pages := in.Pages(remote.Query{Prefix: key, Versions: true})
	list := histories(ctx, pages, true)
	for more := true; more; more = pages.More() {
		page, err := list()
		if err != nil {
			return h, err
		}
		if i := slices.IndexFunc(page, func(h history) bool { return h.key == key }); i >= 0 {
			return page[i], nil
		}
	}
	return h, nil
}

// handleExtraObject reports or deletes a target object that was missing from the source's listing.
func (m *migration) handleExtraObject(ctx context.Context, h history) {
	newest := h.versions[len(h.versions)-1]
	gone, err := m.gone(ctx, h.key, "")
	switch {
	case ctx.Err() != nil:
	case err != nil:
		m.fail(h.key, newest, err)
	case !gone: // the object was just written to the source, or the source lists keys in another order
	case !m.o.Delete:
		m.report(h.key, newest, ResultExtra, "")
	case m.versioned:
		m.reportDeletion(h.key, newest, m.to.Delete(ctx, h.key, ""))
	default:
		m.reportDeletion(h.key, newest, m.to.DeleteIf(ctx, h.key, newest.ETag))
	}
}
