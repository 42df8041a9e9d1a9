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
	// Delete deletes the copies of objects and versions that were deleted in the source. With Overwrite,
	// it deletes everything that exists only in the target.
	Delete bool
	// AcceptPlaintext copies encrypted objects into a target that does not encrypt them.
	AcceptPlaintext bool
	// Partial skips the versions, tags, locks and settings that the source's access key may not read,
	// instead of failing.
	Partial bool
	// SourceName and TargetName address the bucket in each store, if not by its name.
	SourceName, TargetName string
	// Notes holds the settings that earlier runs have agreed on. It may be nil.
	Notes *Notes
	// OpenState, unless nil, is called once the target bucket exists. It may return nil.
	OpenState func(context.Context) (*State, error)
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
	locked, targetLocked               bool // the buckets have Object Lock
	state                              *State
	targetRules                        setting.Lifecycle
	sourceVersioning, targetVersioning types.BucketVersioningStatus // as they were before the copy
	visibility                         visibility
	sourceShortcuts, targetShortcuts   visibility    // see guards.go
	suspend                            bool          // versioning is enabled in the target only for the copy
	skew                               time.Duration // how far the target's clock is ahead of the source's clock
	o                                  Options
	slots                              chan struct{} // semaphore that limits concurrent transfers
	cancel                             context.CancelCauseFunc
	progress                           rate.Sometimes // limits the calls of o.Progress
	opaqueETag                         atomic.Bool    // the source has ETags that only look like an MD5
	inventedETags                      atomic.Int64   // counts the objects for which MinIO has made an ETag up
	failuresInRow                      atomic.Int64   // consecutive failures that are not specific to an object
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
		err := m.objectsWithState(ctx)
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
	if !remote.Transient(err) && !errors.Is(err, errHidden) && !errors.Is(err, remote.ErrPlaintext) {
		m.failuresInRow.Store(0)
	} else if m.failuresInRow.Add(1) == enough {
		m.cancel(fmt.Errorf("%d objects in a row could not be copied, the last one because of: %s", enough, errorText(err)))
	}
}

// objectsWithState copies the objects while the agreed state is open.
func (m *migration) objectsWithState(ctx context.Context) (err error) {
	if m.o.OpenState != nil {
		if m.state, err = m.o.OpenState(ctx); err != nil {
			return err
		}
	}
	if err = m.objects(ctx); err == nil && m.ledger.Report().Of(ResultFailed.Outcome()).Count == 0 {
		err = m.state.markComplete(ctx)
	}
	return errors.Join(err, m.state.close(ctx))
}

// objects merges the listings of both buckets in key order, and copies or reports each difference.
func (m *migration) objects(ctx context.Context) error {
	var work errgroup.Group
	work.SetLimit(smallFactor * m.o.Parallel)
	there := newCursor(ctx, m.to, m.versioned, !m.o.Takeover)
	empty, err := there.isEmpty()
	if err != nil {
		return err
	}
	// Listed tags and locks serve only to check existing copies, and triple the cost of MinIO's listing.
	here := newCursor(ctx, m.from, m.versioned, !m.o.Takeover && !empty)
	passed := func(h history) {
		work.Go(func() error {
			m.withObject(ctx, h.key, history{}, h, func(o *objectSync) { o.extraObject(ctx, h) })
			return nil
		})
	}

	recorded := newKeyCursor(m.state.keys(), func(key string) {
		work.Go(func() error { m.forgetIfGone(ctx, key); return nil })
	})
	defer recorded.stop()

	walk := func() error {
		for ctx.Err() == nil {
			old, ok, err := here.next()
			if err != nil || !ok {
				return err
			}
			have, err := there.find(old.key, passed)
			if err = cmp.Or(err, recorded.skipTo(old.key)); err != nil {
				return err
			}
			unsure := len(have.versions) == 0 && (here.unordered || there.unordered)
			work.Go(func() error { m.object(ctx, old, have, unsure); return nil })
		}
		return ctx.Err()
	}

	err = walk()
	if err == nil {
		err = cmp.Or(there.rest(passed), recorded.skipTo(""))
	}
	return errors.Join(err, work.Wait(), ctx.Err())
}

// readHistory reads the versions of one object from a store.
func (m *migration) readHistory(ctx context.Context, in *remote.Bucket, key string) (h history, err error) {
	if !m.versioned {
		head, err := in.Head(ctx, key, "")
		if err != nil || head == nil {
			return h, err
		}
		return history{key, []version{newVersion(head.Version)}}, nil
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
