package requestlog

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	// objectBytes is the size at which a log object accepts no more lines.
	objectBytes = 4 << 20
	// putTimeout bounds one attempt to store the log objects that are due.
	putTimeout = time.Minute
	// maxWaiting bounds the bytes of all lines that are not stored yet.
	maxWaiting = 32 << 20
	// shutdownTimeout is how long shutdown waits for log objects to be stored.
	shutdownTimeout = 5 * time.Second
	// maxConcurrentPuts bounds the concurrent writes of log objects.
	maxConcurrentPuts = 8
	// warnFor is how long a warning is shown after a log object could not be written.
	warnFor = time.Hour
)

// Put stores a log object.
type Put func(ctx context.Context, l *setting.Logging, name string, lines []byte) error

// destination identifies a source bucket and its logging configuration at the time of a request.
type destination struct {
	source object.BucketID
	setting.Logging
	// day is the date of the requests, if log keys are partitioned by EventTime.
	day time.Time
}

// logObject buffers the lines of one log object.
type logObject struct {
	destination
	sourceName string
	// opened is when the first line was added.
	opened time.Time
	// name is the log object's key. The key is chosen at the first write attempt and then kept, so
	// that a retry overwrites the same object.
	name  string
	lines []byte
}

// bucketLogs writes the server access logs of buckets (PutBucketLogging).
type bucketLogs struct {
	o Options
	// The channels `added` and `filled` wake the goroutine that stores log objects. Each channel has
	// a buffer of one.
	added, filled chan struct{}
	lost          atomic.Int64

	mu sync.Mutex
	// Guarded by mu: the log objects that still accept lines, the ones ready to be stored, the total
	// size of both, and the last failure for each source bucket.
	open     map[destination]*logObject
	closed   []*logObject
	waiting  int
	problems map[object.BucketID]problem
}

type problem struct {
	at   time.Time
	kind fault.Kind
}

func newBucketLogs(o Options) *bucketLogs {
	return &bucketLogs{
		o: o, added: make(chan struct{}, 1), filled: make(chan struct{}, 1),
		open: map[destination]*logObject{}, problems: map[object.BucketID]problem{},
	}
}

func (b *bucketLogs) add(now time.Time, o *webapi.Outcome) {
	began := now.Add(-o.Took).UTC()
	lines := accessLines(b.o.View().Cluster.ID, began, o)
	to := destination{source: o.About.Bucket.ID, Logging: *o.About.Bucket.Logging}
	if to.Partitioned == setting.EventTime {
		to.day = began.Truncate(24 * time.Hour)
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.waiting >= maxWaiting {
		b.lost.Add(int64(bytes.Count(lines, []byte("\n"))))
		return
	}

	l := b.open[to]
	if l == nil {
		l = &logObject{destination: to, sourceName: o.About.BucketName, opened: time.Now()}
		b.open[to] = l
		patience.Wake(b.added)
	}

	l.lines, b.waiting = append(l.lines, lines...), b.waiting+len(lines)
	if len(l.lines) >= objectBytes || b.waiting >= maxWaiting/2 {
		b.closed = append(b.closed, l)
		delete(b.open, to)
		patience.Wake(b.filled)
	}
}

// nameOf returns the key of a log object, in Amazon's format.
func (b *bucketLogs) nameOf(l *logObject) string {
	at := b.o.Now().UTC()
	name := l.Prefix
	if l.Partitioned == setting.EventTime {
		at = l.day
	}
	if l.Partitioned != "" {
		name += fmt.Sprintf("%s/%s/%s/%s", webapi.Account, b.o.View().Cluster.Region, l.sourceName, at.Format("2006/01/02/"))
	}
	var unique [8]byte
	_, _ = rand.Read(unique[:]) // never fails
	return fmt.Sprintf("%s%s-%X", name, at.Format("2006-01-02-15-04-05"), unique)
}

// deliver stores the log objects that are full or were opened no later than the given time. deliver
// reports whether any log object needs a retry.
func (b *bucketLogs) deliver(ctx context.Context, put Put, until time.Time) (again bool) {
	b.mu.Lock()
	all := b.closed
	b.closed = nil
	for to, l := range b.open {
		if !l.opened.After(until) {
			all = append(all, l)
			delete(b.open, to)
		}
	}
	b.mu.Unlock()

	var putting errgroup.Group
	putting.SetLimit(maxConcurrentPuts)
	for _, l := range all {
		if l.name == "" {
			l.name = b.nameOf(l)
		}
		putting.Go(func() error { return b.recordResult(ctx, l, put(ctx, &l.Logging, l.name, l.lines)) })
	}
	return putting.Wait() != nil
}

// recordResult records the result of storing a log object. It returns err if the object was queued
// for a retry.
func (b *bucketLogs) recordResult(ctx context.Context, l *logObject, err error) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	delete(b.problems, l.source)
	if err != nil {
		b.problems[l.source] = problem{time.Now(), fault.KindOf(err)}
		if ctx.Err() != nil || slices.Contains([]fault.Kind{fault.Unavailable, fault.Indeterminate, fault.Overloaded}, fault.KindOf(err)) {
			b.closed = append(b.closed, l)
			return err
		}
		b.lost.Add(int64(bytes.Count(l.lines, []byte("\n"))))
		b.o.Log.WarnContext(ctx, "a log object was refused, and its lines are lost", "bucket", l.source, "target", l.Bucket, "key", l.Key, "error", err)
	}
	b.waiting -= len(l.lines)
	return nil
}

func (b *bucketLogs) warnings() (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.problems, func(_ object.BucketID, p problem) bool { return time.Since(p.at) > warnFor })
	for id, p := range b.problems {
		all = append(all, fmt.Sprintf("the log of bucket %s could not be written (%s): see the gateway's log", id, p.kind))
	}
	slices.Sort(all)
	return all[:min(len(all), maxConcurrentPuts)]
}

// due returns a channel that fires when the oldest open log object is due, or nil if none is open.
func (b *bucketLogs) due() <-chan time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.open) == 0 {
		return nil
	}
	age := time.Duration(0)
	for _, l := range b.open {
		age = max(age, time.Since(l.opened))
	}
	const share = 10 // at most this many wakeups per DeliverAfter
	return time.After(max(b.o.DeliverAfter-age, b.o.DeliverAfter/share))
}

func (b *bucketLogs) run(ctx context.Context, put Put) error {
	for ctx.Err() == nil {
		due := b.due()
		added := b.added
		if due != nil {
			added = nil
		}

		select {
		case <-added:
			continue
		case <-due:
		case <-b.filled:
		case <-ctx.Done():
			continue
		}

		attempt, cancel := context.WithTimeout(ctx, putTimeout)
		again := b.deliver(attempt, put, time.Now().Add(-b.o.DeliverAfter))
		cancel()
		if again { // back off for a full interval
			patience.Doze(ctx, b.o.DeliverAfter, nil)
			patience.Wake(b.filled)
		}
	}

	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if b.deliver(last, put, time.Now()) {
		b.o.Log.WarnContext(ctx, "access logs could not be stored before shutdown")
	}
	return nil
}
