// Package expirer deletes objects and versions according to the lifecycle rules of their buckets.
// Each metadata node scans its own rows. The replicas of a partition take daily turns in applying
// the rules, so an offline node delays expiry only briefly. Every deletion is a conditional write
// at a quorum, which evaluates the rules and Object Lock on the committed state of the object.
package expirer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// pageRows is the number of rows that one scan examines.
	pageRows = 1000
	// maxScans is the number of scans that one call of Step may join into a page.
	maxScans = 32
	// maxStepTime is the time after which Step returns early if its deletions are slow.
	maxStepTime = 500 * time.Millisecond
	// maxParallel is the number of objects that are changed concurrently.
	maxParallel = 16
	// maxVersions is the maximum number of an object's versions that one write deletes.
	maxVersions = 1000
	// maxNotifiedVersions replaces maxVersions in buckets with event notifications, where each
	// deleted version causes an event.
	maxNotifiedVersions = 20
	// minVersions is the size to which a batch shrinks while clients' writes keep aborting it.
	minVersions = 64
	// maxConflicts is the number of aborted attempts after which a batch shrinks.
	maxConflicts = 4
	// maxFailures is the number of consecutive errors after which a run skips an object.
	maxFailures = 3
	// cachedPages bounds the cache of history pages, at about three million versions or 64 MiB. Each
	// batch searches the whole history for versions that share content with the deleted ones.
	cachedPages = 1 << 16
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

	// The state of the current run.
	buckets []object.BucketID // sorted
	page    *page
	skipped skippedObjects

	lastSkipped atomic.Pointer[skippedObjects]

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
// a step. An object that fails maxFailures steps in a row is left to the next run: see Skipped.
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
	if !begun || e.buckets == nil {
		e.beginRun(v)
	}

	if b := v.Bucket(id); begun && b != nil && hasRules(b) {
		at, done, err := e.expirePage(ctx, b, ring, at)
		if err != nil {
			return cursor, false, err
		}
		if !done {
			return append(id[:], at...), false, nil
		}
	}

	e.page = nil
	if b := e.nextBucket(v, id); b != nil {
		return bytes.Clone(b.ID[:]), false, nil
	}
	e.endRun()
	return nil, true, nil
}

// beginRun prepares a new run, or one that resumes after a restart.
func (e *Expirer) beginRun(v Buckets) {
	e.buckets = v.BucketIDs()
	slices.SortFunc(e.buckets, compareIDs)
	e.skipped = skippedObjects{}
	e.Versions.Pages = versions.NewPageCache()
	e.Versions.Pages.Resize(cachedPages)
}

// endRun publishes the outcome of a run, and frees its memory.
func (e *Expirer) endRun() {
	e.lastSkipped.Store(new(e.skipped))
	e.buckets = nil
	e.Versions.Pages = nil
}

// skippedObjects counts the objects that a run gave up on.
type skippedObjects struct {
	count int
	last  error
}

func (s *skippedObjects) add(row metaapi.RowKey, err error) {
	s.count++
	s.last = fmt.Errorf("%q in bucket %s: %w", row.Key, row.Bucket, err)
}

// Skipped returns the number of objects that the last complete run skipped, and the error of one of
// them. It is safe for concurrent use.
func (e *Expirer) Skipped() (count int, example error) {
	if s := e.lastSkipped.Load(); s != nil {
		return s.count, s.last
	}
	return 0, nil
}

func hasRules(b *catalog.Bucket) bool {
	return b.State == catalog.BucketActive && expiry.Objects(b.Lifecycle)
}

func compareIDs(a, b object.BucketID) int { return bytes.Compare(a[:], b[:]) }

// nextBucket returns the first bucket after the given id that has lifecycle rules, or nil.
func (e *Expirer) nextBucket(v Buckets, after object.BucketID) *catalog.Bucket {
	first, found := slices.BinarySearchFunc(e.buckets, after, compareIDs)
	if found {
		first++
	}

	for _, id := range e.buckets[first:] {
		if b := v.Bucket(id); b != nil && hasRules(b) {
			return b
		}
	}
	return nil
}

// page is a scanned range of a bucket's rows. Its deletions may take several steps.
type page struct {
	start, next table.Cursor
	last        bool         // the bucket ends with this page
	pending     []*candidate // objects that may still have expired versions
}

// expirePage works on the page at the cursor for about maxStepTime, and reports whether the bucket
// is done. The cursor advances once the page is finished.
func (e *Expirer) expirePage(ctx context.Context, b *catalog.Bucket, ring *layout.Ring, at table.Cursor) (next table.Cursor, end bool, err error) {
	if len(at) == 0 {
		at = table.KeyCursor(metaapi.Objects, b.ID, "")
	}

	now, err := e.Versions.ConfirmedTime(ctx)
	if err != nil {
		return at, false, err
	}

	r := rules{b, now}
	if e.page == nil || !bytes.Equal(e.page.start, at) {
		if e.page, err = e.gather(r, ring, at); err != nil {
			return at, false, err
		}
	}

	p := e.page
	began := time.Now()
	for len(p.pending) > 0 {
		if err := e.expireSome(ctx, r, p); err != nil || time.Since(began) > maxStepTime {
			return at, false, err
		}
	}

	e.page = nil
	return p.next, p.last, nil
}

// gather scans a page. If the page has only a few candidates, it is extended until they fill a round
// of concurrent writes, so that scattered deletions share disk syncs too.
func (e *Expirer) gather(r rules, ring *layout.Ring, at table.Cursor) (*page, error) {
	p := &page{start: at, next: at}
	for range maxScans {
		more, err := e.scan(r, ring, p.next)
		if err != nil {
			return nil, err
		}

		p.next = more.next
		p.last = more.last
		p.pending = append(p.pending, more.pending...)
		if p.last || len(p.pending) == 0 || len(p.pending) >= maxParallel {
			break
		}
	}
	return p, nil
}

// scan reads a page of local rows, and selects the objects that this node has to examine today.
func (e *Expirer) scan(r rules, ring *layout.Ring, at table.Cursor) (*page, error) {
	rows, next, end, err := e.Rows.Live(at, metaapi.Objects, metaapi.Objects, pageRows)
	if err != nil {
		return nil, err
	}

	p := &page{start: at, next: next, last: end}
	today := int(r.now.Unix() / (24 * 60 * 60))
	for _, row := range rows {
		from, matches := expiry.From(r.Lifecycle, row.Key.Key)
		if row.Key.Bucket != r.ID || !matches {
			p.last = true
			break
		}
		if from != row.Key.Key {
			p.next = table.KeyCursor(metaapi.Objects, r.ID, from)
			p.last = false
			break
		}

		e.Examined.Add(1)
		set := ring.Sets(layout.OfRow(row.Key.Bucket, row.Key.Key, ring.Bits))[0]
		if len(set) == 0 || set[today%len(set)] != e.Self {
			continue
		}

		c, err := newCandidate(r, row)
		if err != nil {
			e.skipped.add(row.Key, err)
		} else if c != nil {
			p.pending = append(p.pending, c)
		}
	}
	return p, nil
}

// expireSome makes one write to each of the page's first pending objects. The writes run concurrently,
// so that they share disk syncs. Unfinished objects go to the end of the queue.
func (e *Expirer) expireSome(ctx context.Context, r rules, p *page) error {
	some := p.pending[:min(len(p.pending), maxParallel)]
	errs := make([]error, len(some))
	var running sync.WaitGroup
	for i, c := range some {
		running.Go(func() { errs[i] = e.advance(ctx, r, c) })
	}
	running.Wait()

	if len(e.released) > 0 {
		e.Release(context.WithoutCancel(ctx), e.released...)
		e.released = nil
	}

	p.pending = p.pending[len(some):]
	for i, c := range some {
		c.failures++
		if errs[i] == nil {
			c.failures = 0
		}

		switch {
		case c.failures == maxFailures:
			e.skipped.add(c.row.Key, errs[i])
		case c.history || c.latest:
			p.pending = append(p.pending, c)
		}
	}
	return errors.Join(errs...)
}
