package usage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

var (
	midnight     = time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	photos, docs = object.BucketID{1}, object.BucketID{2}
	day          = Day.Length()
)

// counted wraps Rows to count writes, and to simulate lost responses.
type counted struct {
	metaapi.Rows
	puts atomic.Int64
	lose error
}

func (c *counted) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	c.puts.Add(1)
	w, err := c.Rows.Put(ctx, key, v)
	return w, errors.Join(err, c.lose)
}

func meter(rows metaapi.Rows) *Meter {
	return NewMeter(rows, slog.New(slog.DiscardHandler))
}

func want(t *testing.T, rows metaapi.Rows, q Query, lines ...string) {
	t.Helper()
	report, err := Report(t.Context(), rows, q)
	require.NoError(t, err)
	var got []string
	for _, r := range report {
		got = append(got, fmt.Sprintf("%s %s/%d: %d %d", r.Start.Format("02T15"), r.Key, r.Bucket[0], r.Requests, r.StoredBytes))
	}
	if !slices.Equal(got, lines) {
		t.Errorf("%+v:\n%q, want\n%q", q, got, lines)
	}
}

// TestSums checks the reports for two gateways that count across midnight, and that a repeated
// write counts nothing twice.
func TestSums(t *testing.T) {
	rows := &counted{Rows: metatest.NewRows()}
	a, b := meter(rows), meter(rows)
	a.Count(midnight.Add(-time.Second), Line{Key: "k", Bucket: photos, Requests: 1})
	a.Count(midnight, Line{Key: "k", Bucket: photos, Requests: 2})
	rows.lose = errors.New("no answer")
	if a.Flush(t.Context(), midnight) == nil {
		t.Fatal("no error")
	}

	rows.lose = nil
	require.NoError(t, a.Flush(t.Context(), midnight))
	a.Count(midnight.Add(-time.Second), Line{Key: "k", Bucket: docs, Requests: 4}) // the clock was set back
	b.Count(midnight.Add(time.Hour), Line{Key: "l", Bucket: photos, Requests: 8})
	require.NoError(t, errors.Join(a.Flush(t.Context(), midnight), b.Flush(t.Context(), midnight.Add(time.Hour))))

	from, until := midnight.Add(-day), midnight.Add(day)
	want(t, rows, Query{Step: Day, From: from, Until: until}, "01T00 /0: 15 0")
	want(t, rows, Query{Step: Day, From: from, Until: midnight}, "01T00 /0: 5 0")
	want(t, rows, Query{Step: Day, From: from, Until: until, ByKey: true, ByBucket: true}, "01T00 l/1: 8 0", "01T00 k/2: 4 0", "01T00 k/1: 3 0")
	want(t, rows, Query{Step: Hour, From: from, Until: until, ByTime: true, Bucket: photos}, "09T23 /0: 1 0", "10T00 /0: 2 0", "10T01 /0: 8 0")
	want(t, rows, Query{Step: Day, From: from, Until: until, ByTime: true, Key: "k"}, "09T00 /0: 5 0", "10T00 /0: 2 0")
	require.NoError(t, Prune(t.Context(), rows, midnight.Add(Hour.Kept()+time.Hour)))
	want(t, rows, Query{Step: Hour, From: from, Until: until}, "01T00 /0: 8 0")
	want(t, rows, Query{Step: Day, From: from, Until: until}, "01T00 /0: 15 0")
}

// TestSizeSnapshotAppliesUntilTheNext checks that a snapshot of bucket sizes applies until the next snapshot, even if
// the first snapshot is older than the retention period.
func TestSizeSnapshotAppliesUntilTheNext(t *testing.T) {
	rows := metatest.NewRows()
	many := make([]Line, pageLines+1)
	many[pageLines] = Line{Bucket: docs, StoredBytes: 1000}
	require.NoError(t, WriteStored(t.Context(), rows, midnight, many))
	require.NoError(t, WriteStored(t.Context(), rows, midnight.Add(time.Minute), []Line{{Bucket: photos, StoredBytes: 5}, {Bucket: docs, StoredBytes: 2}}))
	require.NoError(t, WriteStored(t.Context(), rows, midnight.Add(3*day), []Line{{Bucket: photos, StoredBytes: 9}}))
	q := Query{Step: Day, From: midnight.Add(day), Until: midnight.Add(5 * day), ByTime: true}
	want(t, rows, q, "11T00 /0: 0 7", "12T00 /0: 0 7", "13T00 /0: 0 9", "14T00 /0: 0 9")
	q.ByTime, q.ByBucket, q.Now = false, true, []Line{{Bucket: docs, StoredBytes: 1}}
	want(t, rows, q, "01T00 /2: 0 1")
	later := midnight.Add(1000 * day)
	require.NoError(t, Prune(t.Context(), rows, later))
	want(t, rows, Query{Step: Day, From: midnight, Until: midnight.Add(day)})
	want(t, rows, Query{Step: Day, From: later, Until: later.Add(day)}, "01T00 /0: 0 9")
}

func TestTooManyKeysAreCountedTogether(t *testing.T) {
	rows := metatest.NewRows()
	m := meter(rows)
	for round := range 2 {
		for i := range maxLines + 10 {
			m.Count(midnight, Line{Key: fmt.Sprint(round, i), Requests: 1})
		}
		require.NoError(t, m.Flush(t.Context(), midnight))
	}
	if n := len(m.periods[period{Day, midnight.Unix()}].lines); n > maxLines+1 {
		t.Errorf("%d lines", n)
	}
	want(t, rows, Query{Step: Day, From: midnight, Until: midnight.Add(day)}, fmt.Sprintf("01T00 /0: %d 0", 2*(maxLines+10)))
}

// TestWhenCountsAreWritten checks that counts are written after a day if there were only a few
// reads, after a minute if there was a write, and at shutdown. Nothing is written without requests.
func TestWhenCountsAreWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows := &counted{Rows: metatest.NewRows()}
		m := meter(rows)
		ctx, stop := context.WithCancel(t.Context())
		go m.Run(ctx, time.Now)
		after := func(d time.Duration, written bool) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if n := rows.puts.Swap(0); (n > 0) != written {
				t.Errorf("%d writes", n)
			}
		}

		after(30*day, false)
		m.Count(time.Now(), Line{Requests: 1})
		after(idleFlushDelay, false)
		after(flushDelay, true)
		m.Count(time.Now(), Line{Requests: 1, Writes: 1})
		after(flushDelay, true)
		after(30*day, false)
		m.Count(time.Now(), Line{Requests: 1})
		stop()
		after(0, true)
	})
}

func BenchmarkCount(b *testing.B) {
	m := meter(nil)
	for b.Loop() {
		m.Count(midnight, Line{Key: "GK0123456789abcdef01234567", Bucket: photos, Name: "photos", Requests: 1, BytesIn: 100})
	}
}
