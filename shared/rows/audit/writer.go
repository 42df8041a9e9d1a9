package audit

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// Gather is how long Run collects entries before it stores them.
	Gather = time.Second
	// maxWaiting is the default of Options.MaxWaiting.
	maxWaiting = 32 << 20
	// maxRetryDelay is the longest delay between two attempts to store entries, and is also the
	// timeout of each attempt.
	maxRetryDelay = 30 * time.Second
	// shutdownTimeout is how long a stopping process waits for its last entries to be stored.
	shutdownTimeout = 2 * time.Second
	// concurrentPages is the number of pages that are stored at once, if no target needs their order.
	concurrentPages = 32
)

// Options configure a Writer.
type Options struct {
	Rows metaapi.Rows
	Log  Log
	// Targets are the names of the targets to which the entries are delivered.
	Targets []string
	// Ready returns an error until the Writer is allowed to store entries. It may be nil.
	Ready func() error
	// Stored, if not nil, is called after pages were stored.
	Stored func()
	// MaxWaiting bounds the total bytes of entries that are not yet stored; 0 selects the default.
	MaxWaiting int
	// Linger is how much longer than Gather entries wait, unless they fill a page or Hurry is called.
	Linger time.Duration
	Logger *slog.Logger
}

// Writer adds entries to an audit log. It buffers entries in memory until they are stored, and does
// no work while the buffer is empty. It is safe for concurrent use.
type Writer struct {
	o Options
	// The channel `added` wakes Run, `urgent` ends its lingering, and `storing` is the lock that
	// serializes Flush. The channels have capacity 1.
	added, urgent, storing chan struct{}

	mu sync.Mutex
	// The field `closed` has the finished pages in order, and the field `open` is the page being
	// filled. The fields `oldest` and `newest` bound the times of the entries in the open page. All
	// four fields are guarded by mu.
	closed         []Page
	open           []byte
	oldest, newest time.Time
	// The field `waiting` is the size of all buffered pages. The field `lost` is the next
	// OperationLost entry, with the time of the latest drop, and lostSince is the time of its first.
	// The field allLost counts the entries dropped since startup, and `problem` is the error of the
	// last Flush. All five fields are guarded by mu.
	waiting   int
	lost      Entry
	lostSince time.Time
	allLost   int64
	problem   error
}

// NewWriter returns a Writer.
func NewWriter(o Options) *Writer {
	o.MaxWaiting = cmp.Or(o.MaxWaiting, maxWaiting)
	return &Writer{o: o, added: make(chan struct{}, 1), urgent: make(chan struct{}, 1), storing: make(chan struct{}, 1)}
}

// Add buffers an entry and never blocks. If the buffer is full, the entry is dropped, and a later
// OperationLost entry records the number of dropped entries.
func (w *Writer) Add(e Entry) {
	lines, err := e.lines()
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil || w.waiting >= w.o.MaxWaiting {
		w.drop()
		return
	}
	for _, line := range lines {
		w.append(e.Time, line)
	}
	patience.Wake(w.added)
}

// Drop counts an entry that the caller leaves out, for a later OperationLost entry.
func (w *Writer) Drop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drop()
}

// drop counts a dropped entry. The caller holds w.mu.
func (w *Writer) drop() {
	now := time.Now()
	if now.Sub(w.lostSince) > pageSpan { // keeps the count near the time of the drops
		w.appendLost()
	}
	if w.lost.Lost == 0 {
		w.lost = Entry{ID: rand.Text(), Operation: OperationLost}
		w.lostSince = now
	}
	w.lost.Time = now
	w.lost.Lost++
	w.allLost++
	patience.Wake(w.added)
}

// appendLost buffers the OperationLost entry if there is one, and room for it. The caller holds w.mu.
func (w *Writer) appendLost() {
	if w.lost.Lost == 0 || w.waiting >= w.o.MaxWaiting {
		return
	}
	if lines, err := w.lost.lines(); err == nil {
		w.append(w.lost.Time, lines[0])
		w.lost = Entry{}
	}
}

// Hurry ends the lingering of the buffered entries.
func (w *Writer) Hurry() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting > 0 || w.lost.Lost > 0 {
		patience.Wake(w.urgent)
	}
}

// Unstored is like Latest for the buffered entries. An entry leaves the buffer only after it was
// stored, so a reader that calls Unstored before Latest misses none.
func (w *Writer) Unstored(f Filter, limit int) (found Found, err error) {
	w.mu.Lock()
	pages := append(slices.Clone(w.closed), Page{Lines: w.open}) // lines are only appended
	lost := w.lost
	w.mu.Unlock()

	for _, p := range pages {
		err = errors.Join(err, found.add(w.o.Log, p.Lines, &f))
	}
	if lost.Lost > 0 && f.Selects(&lost) {
		lost.Kinds = []string{string(w.o.Log)}
		found.Lost = append(found.Lost, lost)
	}
	return Merge(limit, found), err
}

// append adds a line to the open page. The caller holds w.mu.
func (w *Writer) append(at time.Time, line []byte) {
	at = at.Round(0) // page keys use the wall clock
	full := len(w.open)+len(line) > pageBytes
	if full || at.Sub(w.oldest) > pageSpan || w.newest.Sub(at) > pageSpan {
		w.closePage()
	}
	if full { // the next page will probably fill too, and growing it would copy it several times
		w.open = make([]byte, 0, pageBytes)
	}
	if len(w.open) == 0 || at.Before(w.oldest) {
		w.oldest = at
	}
	if len(w.open) == 0 || at.After(w.newest) {
		w.newest = at
	}
	w.open = append(w.open, line...)
	w.waiting = w.waiting + len(line)
	if w.waiting >= pageBytes {
		patience.Wake(w.urgent)
	}
}

// closePage assigns a key to the open page and moves it to w.closed. The caller holds w.mu.
func (w *Writer) closePage() {
	if len(w.open) > 0 {
		w.closed = append(w.closed, Page{Key: keyAt(w.newest) + rand.Text()[:12], Lines: w.open})
		w.open = nil
	}
}

// Waiting closes the open page, and returns all pages that are not yet stored.
func (w *Writer) Waiting() []Page {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.appendLost()
	w.closePage()
	return slices.Clone(w.closed)
}

// Resume buffers the pages that an earlier process had not stored when it exited.
func (w *Writer) Resume(pages []Page) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range pages {
		w.closed = append(w.closed, p)
		w.waiting = w.waiting + len(p.Lines)
		patience.Wake(w.added)
	}
}

// Flush returns nil once all previously added entries are stored at a quorum.
func (w *Writer) Flush(ctx context.Context) error {
	select {
	case w.storing <- struct{}{}:
		defer func() { <-w.storing }()
	case <-ctx.Done():
		return ctx.Err()
	}

	err := w.store(ctx, w.Waiting())
	w.mu.Lock()
	defer w.mu.Unlock()

	w.problem = err
	if w.lost.Lost > 0 {
		patience.Wake(w.added) // there may now be room for the OperationLost entry
	}
	return err
}

func (w *Writer) store(ctx context.Context, pages []Page) error {
	if len(pages) == 0 {
		return nil
	}
	if w.o.Ready != nil {
		if err := w.o.Ready(); err != nil {
			return err
		}
	}

	atOnce := concurrentPages
	if len(w.o.Targets) > 0 {
		atOnce = 1
	}
	for batch := range slices.Chunk(pages, atOnce) {
		var storing errgroup.Group
		size := 0
		for _, p := range batch {
			size += len(p.Lines)
			storing.Go(func() error { return w.o.Log.store(ctx, w.o.Rows, p, w.o.Targets) })
		}
		if err := storing.Wait(); err != nil {
			return err
		}

		w.mu.Lock()
		w.closed = slices.Delete(w.closed, 0, len(batch))
		w.waiting -= size
		w.mu.Unlock()
	}

	if w.o.Stored != nil {
		w.o.Stored()
	}
	return nil
}

// State returns the number of entries dropped since startup, and the error of the last attempt to
// store entries.
func (w *Writer) State() (lost int64, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.allLost, w.problem
}

// Run stores entries until ctx ends, and then makes one last attempt to store the buffered entries.
func (w *Writer) Run(ctx context.Context) error {
	for delay := patience.NewBackoff(Gather, maxRetryDelay); ctx.Err() == nil; {
		select {
		case <-w.added:
		case <-ctx.Done():
		}

		if w.o.Linger > 0 {
			patience.Doze(ctx, w.o.Linger, w.urgent)
		}
		if delay.Sleep(ctx) != nil {
			break
		}
		attempt, cancel := context.WithTimeout(ctx, maxRetryDelay)
		err := w.Flush(attempt)
		cancel()
		if err == nil {
			delay.Reset()
			continue
		}
		patience.Wake(w.added)
		patience.Wake(w.urgent)
	}

	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()

	if err := w.Flush(last); err != nil {
		w.o.Logger.WarnContext(ctx, "audit log entries could not be stored before shutdown", "log", w.o.Log, "error", err)
	}
	return nil
}
