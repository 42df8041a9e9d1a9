package table_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// writeItems writes the items from first up to end. With 0 entries, they are tombstones.
func writeItems(t *testing.T, n *node, key string, first, end int, at, entries int64) {
	t.Helper()
	var rows []metaapi.RowRequest
	for i := first; i < end; i++ {
		rows = append(rows, metaapi.RowRequest{Key: itemKey(key, fmt.Sprintf("%05d", i)), Request: applyOf(at, item(metaapi.ItemCounters{Entries: entries}))})
	}
	for batch := range slices.Chunk(rows, metaapi.MaxBatchRows) {
		for _, reply := range n.HandleMany(t.Context(), batch) {
			if reply.Err != nil || reply.Code != register.Done {
				t.Fatalf("got %+v, want a completed write", reply)
			}
		}
	}
}

// scanItems returns the sort keys of the live items of the key "k", and the number of listed tombstones.
func scanItems(t *testing.T, n *node, q metaapi.ScanRequest) (live []string, deleted int) {
	t.Helper()
	q.Table, q.Bucket = metaapi.Items, bucket
	q.Key, q.FromKey = "k", "k"
	q.Limit, q.MaxBytes = 700, metaapi.MaxScanBytes
	for {
		reply := require.Value(n.Scan(t.Context(), q))(t)
		for _, row := range reply.Rows {
			if metaapi.IsLiveItem(row.Head) {
				live = append(live, row.Sub)
			} else {
				deleted++
			}

			if q.Reverse {
				q.UntilSub = row.Sub
			} else {
				q.FromSub = row.Sub + "\x00"
			}
		}
		if reply.Exhausted {
			return live, deleted
		}
	}
}

func TestSkippingDeletedItemsMissesNoLiveItem(t *testing.T) {
	n := fresh(t)
	rng := rand.New(rand.NewPCG(5, 6))
	writeItems(t, n, "j", 0, 10, 1, 1)
	writeItems(t, n, "k", 0, 6000, 1, 1)
	writeItems(t, n, "kk", 0, 10, 1, 1)

	for at := int64(2); at < 60; at += 2 {
		first := rng.IntN(6000)
		writeItems(t, n, "k", first, first+rng.IntN(1000), at, 0)
		first = rng.IntN(6000)
		writeItems(t, n, "k", first, first+rng.IntN(5), at+1, 1)
		maintainListIndex(t, n)

		for _, reverse := range []bool{false, true} {
			q := metaapi.ScanRequest{Reverse: reverse}
			if rng.IntN(2) == 0 {
				q.FromSub = fmt.Sprintf("%05d", rng.IntN(3000))
				q.UntilSub = fmt.Sprintf("%05d", 3000+rng.IntN(3000))
			}
			want, _ := scanItems(t, n, q)
			q.SkipDeleted = true
			if got, deleted := scanItems(t, n, q); deleted != 0 || !slices.Equal(got, want) {
				t.Fatalf("%+v: got %d live and %d deleted items, want the %d live ones", q, len(got), deleted, len(want))
			}
		}
	}
}

// stepCounter counts the calls of Next on a store's iterators.
type stepCounter struct {
	journal.Base
	steps atomic.Int64
}

func (c *stepCounter) View(read func(kv.Reader) error) error {
	return c.Base.View(func(r kv.Reader) error { return read(stepReader{r, &c.steps}) })
}

type stepReader struct {
	kv.Reader
	steps *atomic.Int64
}

func (r stepReader) Iterate(prefix []byte) kv.Iterator {
	return stepIterator{r.Reader.Iterate(prefix), r.steps}
}

func (r stepReader) IterateReverse(prefix []byte) kv.Iterator {
	return stepIterator{r.Reader.IterateReverse(prefix), r.steps}
}

type stepIterator struct {
	kv.Iterator
	steps *atomic.Int64
}

func (i stepIterator) Next() bool {
	i.steps.Add(1)
	return i.Iterator.Next()
}

// TestItemsOfVersion11AreIndexed starts with an index that lacks items. Scans ignore it until it is
// rebuilt, and then no longer step through the tombstones.
func TestItemsOfVersion11AreIndexed(t *testing.T) {
	store := openStore(t, t.TempDir())
	counter := &stepCounter{Base: store.Base}
	store.Base = counter
	n := start(t, store)
	require.NoError(t, n.writer.Update(t.Context(), func(tx *kv.Tx) error {
		tx.Set(record.IndexStateKey(), record.EncodeIndexState(&record.IndexState{Phase: record.Complete, LacksItems: true, Number: 1, Sheet: 2}))
		return nil
	}))
	writeItems(t, n, "k", 0, 2000, 1, 0)
	writeItems(t, n, "k", 1000, 1001, 2, 1)

	want := []string{"01000"}
	if got, _ := scanItems(t, n, metaapi.ScanRequest{SkipDeleted: true}); !slices.Equal(got, want) {
		t.Errorf("with the old index: got %q, want %q", got, want)
	}

	require.NoError(t, n.ClaimListIndex(t.Context(), func(uint64) bool { return true }, 1))
	maintainListIndex(t, n)
	for _, reverse := range []bool{false, true} {
		counter.steps.Store(0)
		got, _ := scanItems(t, n, metaapi.ScanRequest{SkipDeleted: true, Reverse: reverse})
		if steps := counter.steps.Load(); steps > 50 || !slices.Equal(got, want) {
			t.Errorf("reverse=%v: got %q in %d steps, want %q in at most 50", reverse, got, steps, want)
		}
	}
}
