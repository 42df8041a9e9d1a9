package table

import (
	"context"
	"math"
	"sync"
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// totals caches the sums of the counters of all buckets, so that statistics need not scan millions
// of counters. One scan after startup computes the sums, and each later update adjusts the sums
// once the update is committed. The sums are kept in memory only.
type totals struct {
	computing chan struct{} // capacity 1; held by the goroutine that computes the sums

	mu sync.Mutex
	// sums is nil while the totals are unknown. During the scan of the counters, the map holds only
	// the changes committed since the scan began, and the field `complete` is false.
	sums     map[totalKey]metaapi.Counters
	complete bool
	// since is the number of the first commit that the scan of the counters does not see.
	since int64
	// readOnly is set if the counters were scanned while the disk was full and nothing could be
	// committed. The first successful commit after such a scan invalidates the sums.
	readOnly bool
}

// totalKey identifies a sum by table and partition name.
type totalKey struct {
	table metaapi.Table
	name  uint16
}

// These pseudo partition names identify the count of valueless rows, and the count of all rows
// covered by digests.
const (
	vacant = math.MaxUint16 - iota
	digested
)

// noRest is a Rest that never pauses, for callers that are waiting for the result.
func noRest(ctx context.Context, _ time.Duration) error { return ctx.Err() }

// ledger is a transaction that also records how it changes the cached sums of the counters.
type ledger struct {
	*kv.Tx
	commit int64 // number of the group commit that includes the transaction
	moves  []move
}

type move struct {
	totalKey
	metaapi.Counters
}

func (l *ledger) move(p totalKey, by metaapi.Counters) { l.moves = append(l.moves, move{p, by}) }

// commit is like the store writer's Update, but also updates the cached sums of the counters. Every
// update that may change counters must use commit or commitMany.
func (t *Table) commit(ctx context.Context, apply func(*ledger) error) error {
	return t.commitMany(ctx, 1, func(_ int, l *ledger) error { return apply(l) })[0]
}

// commitMany is like the store writer's UpdateMany, but also updates the cached sums of the
// counters.
func (t *Table) commitMany(ctx context.Context, n int, apply func(i int, l *ledger) error) []error {
	ledgers := make([]ledger, n)
	errs := t.writer.UpdateMany(ctx, n, func(i int, tx *kv.Tx) error {
		ledgers[i] = ledger{Tx: tx, commit: t.writer.Stats().Commits.Load()}
		return apply(i, &ledgers[i])
	})

	t.totals.mu.Lock()
	defer t.totals.mu.Unlock()

	for i, l := range ledgers {
		if errs[i] != nil || t.totals.sums == nil || l.commit < t.totals.since {
			continue
		}
		if t.totals.readOnly {
			t.totals.sums, t.totals.complete = nil, false
			continue
		}
		for _, m := range l.moves {
			t.totals.sums[m.totalKey] = t.totals.sums[m.totalKey].Plus(m.Counters)
		}
	}
	return errs
}

// invalidate discards the sums, so that they are computed again.
func (s *totals) invalidate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sums, s.complete = nil, false
}

func (s *totals) known() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.complete
}

// begin resets the sums, and has all commits with the given number or a higher one add their
// changes to the sums. If readOnly is set, such a commit invalidates the sums instead.
func (s *totals) begin(since int64, readOnly bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sums = map[totalKey]metaapi.Counters{}
	s.complete = false
	s.since = since
	s.readOnly = readOnly
}

// end adds the result of the counter scan to the sums and marks the sums as complete, unless they
// were invalidated during the scan.
func (s *totals) end(before map[totalKey]metaapi.Counters) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sums == nil {
		return
	}
	for p, c := range before {
		s.sums[p] = s.sums[p].Plus(c)
	}
	s.complete = true
}

// Total returns once the sums of the counters of all buckets are known. After startup, and after a
// recount has corrected counters, Total must scan all counters. Errors: Corrupt, and the errors of
// the store, of ctx and of the Rest callback.
func (t *Table) Total(ctx context.Context, rest Rest) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.leave()
	return t.total(ctx, rest)
}

// total implements Total for callers that have already called Table.enter.
func (t *Table) total(ctx context.Context, rest Rest) error {
	if t.totals.known() {
		return nil
	}

	select {
	case t.totals.computing <- struct{}{}:
		defer func() { <-t.totals.computing }()
	case <-ctx.Done():
		return ctx.Err()
	}

	for !t.totals.known() {
		if err := t.computeTotals(ctx, rest); err != nil {
			t.totals.invalidate()
			return err
		}
	}
	return nil
}

// computeTotals scans the counters. The scan sees a snapshot between two commits, because the
// store's writer is blocked until the snapshot is open. On a full disk nothing commits, so the scan
// does not need to block the writer.
func (t *Table) computeTotals(ctx context.Context, rest Rest) error {
	var (
		before = map[totalKey]metaapi.Counters{}
		walked chan error // nil until the scan has begun
	)
	err := t.writer.Update(ctx, func(*kv.Tx) error {
		begun, begin := context.WithCancel(context.Background())
		walked = make(chan error, 1)
		go func() {
			defer begin()
			walked <- t.store.View(func(r kv.Reader) error {
				begin()
				return addUp(ctx, r, before, rest)
			})
		}()
		<-begun.Done()
		t.totals.begin(t.writer.Stats().Commits.Load(), false)
		return nil
	})

	switch {
	case walked != nil:
		err = <-walked // the scan is valid even if the commit failed
	case fault.Is(err, fault.StorageFull):
		t.totals.begin(0, true)
		err = t.store.View(func(r kv.Reader) error { return addUp(ctx, r, before, rest) })
	}

	if err == nil {
		t.totals.end(before)
	}
	return err
}

// addUp adds all counters, the row counts of all digests, and the number of valueless rows to the
// given sums.
func addUp(ctx context.Context, r kv.Reader, sums map[totalKey]metaapi.Counters, rest Rest) error {
	err := each(ctx, r.Iterate(record.CounterPrefix()), entriesPerRest, rest, func(it kv.Iterator) error {
		table, name, err := record.ParseCounterKey(it.Key())
		if err != nil {
			return err
		}
		c, err := valueAt(it, record.DecodeCounters)
		at := totalKey{table, name}
		sums[at] = sums[at].Plus(c)
		return err
	})
	if err != nil {
		return err
	}

	err = each(ctx, r.Iterate(record.DigestPrefix()), entriesPerRest, rest, func(it kv.Iterator) error {
		d, err := valueAt(it, record.DecodeDigest)
		at := totalKey{name: digested}
		sums[at] = sums[at].Plus(metaapi.Counters{Count: int64(d.Rows)})
		return err
	})
	if err != nil {
		return err
	}

	return each(ctx, r.Iterate(record.VacantPrefix()), entriesPerRest, rest, func(it kv.Iterator) error {
		_, rk, err := record.ParseVacantKey(it.Key())
		if err != nil {
			return err
		}
		key, err := record.ParseRowKey(rk)
		at := totalKey{key.Table, vacant}
		sums[at] = sums[at].Plus(metaapi.Counters{Count: 1})
		return err
	})
}

// entriesPerRest is the number of entries that a scan reads between two pauses.
const entriesPerRest = 1024

// each calls visit for every entry, rests after every perRest entries, and closes the iterator.
func each(ctx context.Context, it kv.Iterator, perRest int, rest Rest, visit func(kv.Iterator) error) error {
	defer it.Close()
	began := time.Now()
	for visited := 1; it.Next(); visited++ {
		if err := visit(it); err != nil {
			return err
		}
		if visited%perRest == 0 {
			if err := rest(ctx, time.Since(began)); err != nil {
				return err
			}
			began = time.Now()
		}
	}
	return it.Err()
}
