package metatest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// RunRows is the conformance suite of metaapi.Rows. fresh returns an empty
// table each time it is called.
func RunRows(t *testing.T, fresh func(t *testing.T) metaapi.Rows) {
	RunRowsWith(t, (*testing.T).Run, fresh)
}

// RunRowsWith is RunRows with a replacement for t.Run, for example one that uses a fake clock.
func RunRowsWith(t *testing.T, run func(*testing.T, string, func(*testing.T)) bool, fresh func(t *testing.T) metaapi.Rows) {
	run(t, "Notes", func(t *testing.T) { testRowNotes(t, fresh(t)) })
	run(t, "PutGetDelete", func(t *testing.T) { testPutGetDelete(t, fresh(t)) })
	run(t, "Update", func(t *testing.T) { testUpdate(t, fresh(t)) })
	run(t, "UpdateRaces", func(t *testing.T) { testUpdateRaces(t, fresh(t)) })
	run(t, "Replaced", func(t *testing.T) { testReplaced(t, fresh(t)) })
	run(t, "Canceled", func(t *testing.T) { testCanceled(t, fresh(t)) })
	run(t, "Counters", func(t *testing.T) { testCounters(t, fresh(t)) })
	run(t, "Past", func(t *testing.T) { testPast(t, fresh(t)) })
	run(t, "Scan", func(t *testing.T) { testScan(t, fresh(t)) })
	run(t, "ScanPages", func(t *testing.T) { testScanPages(t, fresh(t)) })
	run(t, "ScanKey", func(t *testing.T) { testScanKey(t, fresh(t)) })
}

var suiteBucket = object.BucketID{0: 0xb0}

func objectKey(key string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Objects, Bucket: suiteBucket, Key: key}
}

func value(head, body string) *metaapi.Value {
	v := &metaapi.Value{Head: []byte(head), Count: 1, Bytes: int64(len(body))}
	if body != "" {
		v.Body = []byte(body)
	}
	return v
}

func mustPut(t *testing.T, rows metaapi.Rows, key metaapi.RowKey, v *metaapi.Value) metaapi.Written {
	t.Helper()
	w, err := rows.Put(context.Background(), key, v)
	if err != nil {
		t.Fatalf("Put %q: %v", key.Key, err)
	}
	return w
}

func mustGet(t *testing.T, rows metaapi.Rows, key metaapi.RowKey) metaapi.Row {
	t.Helper()
	row, err := rows.Get(context.Background(), key)
	if err != nil {
		t.Fatalf("Get %q: %v", key.Key, err)
	}
	return row
}

func wantRow(t *testing.T, rows metaapi.Rows, key metaapi.RowKey, want *metaapi.Value) metaapi.Row {
	t.Helper()
	row := mustGet(t, rows, key)
	switch {
	case want == nil && row.Value != nil:
		t.Fatalf("Get %q: got %q, want no row", key.Key, row.Value.Head)
	case want != nil && row.Value == nil:
		t.Fatalf("Get %q: got no row, want %q", key.Key, want.Head)
	case want == nil:
		return row
	}
	got := *row.Value
	if string(got.Head) != string(want.Head) || string(got.Body) != string(want.Body) ||
		got.Count != want.Count || got.Bytes != want.Bytes {
		t.Fatalf("Get %q: got %+v, want %+v", key.Key, got, *want)
	}
	return row
}

func testPutGetDelete(t *testing.T, rows metaapi.Rows) {
	k := objectKey("dir/ключ \x7f+%")
	wantRow(t, rows, k, nil)
	first := value("head 1", "")
	w1 := mustPut(t, rows, k, first)
	if got := wantRow(t, rows, k, first); got.Tag.Less(w1.Tag) {
		t.Fatalf("read tag %v is below the written %v", got.Tag, w1.Tag)
	}
	second := value("head 2", strings.Repeat("body", 20_000))
	w2 := mustPut(t, rows, k, second)
	if !w1.Tag.Less(w2.Tag) {
		t.Fatalf("second tag %v is not above the first %v", w2.Tag, w1.Tag)
	}
	wantRow(t, rows, k, second)

	// A row is its whole key: neighbours are not touched.
	for _, other := range []metaapi.RowKey{
		{Table: metaapi.Uploads, Bucket: k.Bucket, Key: k.Key},
		{Table: k.Table, Bucket: object.BucketID{1}, Key: k.Key},
		{Table: k.Table, Bucket: k.Bucket, Key: k.Key, Sub: "s"},
		{Table: k.Table, Bucket: k.Bucket, Key: k.Key + "\x00"},
	} {
		wantRow(t, rows, other, nil)
	}
	mustPut(t, rows, k, nil)
	wantRow(t, rows, k, nil)
	mustPut(t, rows, k, first)
	wantRow(t, rows, k, first)
}

func testUpdate(t *testing.T, rows metaapi.Rows) {
	ctx := context.Background()
	k := objectKey("k")
	refused := errors.New("refused by the caller")
	absent := func(v *metaapi.Value) metaapi.Update {
		return func(cur metaapi.Row) (*metaapi.Value, error) {
			if cur.Value != nil {
				return nil, refused
			}
			return v, nil
		}
	}
	if _, err := rows.Update(ctx, k, absent(value("1", "one"))); err != nil {
		t.Fatal(err)
	}
	wantRow(t, rows, k, value("1", "one"))
	if _, err := rows.Update(ctx, k, absent(value("2", "two"))); !errors.Is(err, refused) {
		t.Fatalf("got %v, want the error of decide", err)
	}
	wantRow(t, rows, k, value("1", "one"))
	_, err := rows.Update(ctx, k, func(cur metaapi.Row) (*metaapi.Value, error) {
		return value(string(cur.Value.Head)+"+", string(cur.Value.Body)+"+"), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	wantRow(t, rows, k, value("1+", "one+"))
	if _, err := rows.Update(ctx, k, func(metaapi.Row) (*metaapi.Value, error) { return nil, nil }); err != nil {
		t.Fatal(err)
	}
	wantRow(t, rows, k, nil)
	if _, err := rows.Update(ctx, k, absent(value("3", ""))); err != nil {
		t.Fatal(err)
	}
	wantRow(t, rows, k, value("3", ""))
}

func testUpdateRaces(t *testing.T, rows metaapi.Rows) {
	const writers, each = 4, 5
	k := objectKey("counter")
	var wg sync.WaitGroup
	var unsure atomic.Int64
	for range writers {
		wg.Go(func() {
			for range each {
				_, err := rows.Update(context.Background(), k, func(cur metaapi.Row) (*metaapi.Value, error) {
					n := 0
					if cur.Value != nil {
						n = len(cur.Value.Head)
					}
					return value(strings.Repeat("x", n+1), ""), nil
				})
				switch {
				case fault.Is(err, fault.Indeterminate):
					unsure.Add(1)
				case err != nil:
					t.Errorf("Update: %v", err)
				}
			}
		})
	}
	wg.Wait()
	got := 0
	if row := mustGet(t, rows, k); row.Value != nil {
		got = len(row.Value.Head)
	}
	if maybe := int(unsure.Load()); !t.Failed() && (got > writers*each || got < writers*each-maybe) {
		t.Fatalf("%d increments counted, want %d, of which %d are unsure", got, writers*each, maybe)
	}
}

// What a write replaced is reported; replicas that lag may add what is older.
// testReplaced: hints may miss something, after a round that was repeated above
// all, but never say what was not there, and most are complete.
func testReplaced(t *testing.T, rows metaapi.Rows) {
	var missed string
	for try := range 5 {
		if missed = replaced(t, rows, objectKey(fmt.Sprint("k", try))); missed == "" {
			return
		}
	}
	t.Fatal(missed)
}

// replaced writes a row some times and says what the hints of it missed.
func replaced(t *testing.T, rows metaapi.Rows, k metaapi.RowKey) (missed string) {
	t.Helper()
	want := func(w metaapi.Written, head string, older ...string) {
		t.Helper()
		found := head == ""
		for _, h := range w.Replaced {
			found = found || string(h) == head
			if string(h) != head && !slices.Contains(older, string(h)) {
				t.Fatalf("%q was replaced, want %q", h, head)
			}
		}
		if !found {
			missed = fmt.Sprintf("%q were replaced, want %q among them", w.Replaced, head)
		}
	}
	want(mustPut(t, rows, k, value("1", "")), "")
	want(mustPut(t, rows, k, value("2", "")), "1")
	w, err := rows.Update(context.Background(), k, func(metaapi.Row) (*metaapi.Value, error) {
		return value("3", ""), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	want(w, "2", "1")
	want(mustPut(t, rows, k, nil), "3", "1", "2")
	want(mustPut(t, rows, k, value("4", "")), "", "1", "2", "3")
	return missed
}

func testCanceled(t *testing.T, rows metaapi.Rows) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := rows.Put(ctx, objectKey("k"), value("1", "")); err == nil {
		t.Error("Put with a canceled context succeeded")
	}
	if _, err := rows.Get(ctx, objectKey("k")); err == nil {
		t.Error("Get with a canceled context succeeded")
	}
	if _, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: suiteBucket, Limit: 1}); err == nil {
		t.Error("Scan with a canceled context succeeded")
	}
}

func testCounters(t *testing.T, rows metaapi.Rows) {
	for i := range 20 {
		mustPut(t, rows, objectKey(fmt.Sprint("k", i)), value("h", "12345"))
	}
	mustPut(t, rows, objectKey("k0"), value("h", "1"))
	mustPut(t, rows, objectKey("k1"), nil)
	mustPut(t, rows, metaapi.RowKey{Table: metaapi.Uploads, Bucket: suiteBucket, Key: "k"}, value("h", "1"))
	mustPut(t, rows, metaapi.RowKey{Table: metaapi.Objects, Key: "k"}, value("h", "1"))
	wantCounters(t, rows, metaapi.Objects, metaapi.Counters{Count: 19, Bytes: 18*5 + 1})
}

// wantCounters waits for counters: they follow the writes, but not at once.
func wantCounters(t *testing.T, rows metaapi.Rows, table metaapi.Table, want metaapi.Counters) {
	t.Helper()
	require.Eventually(t, fmt.Sprintf("the counters %+v", want), func() error {
		got := require.Value(rows.Counters(context.Background(), table, suiteBucket))(t)
		return require.That(got == want, "got %+v", got)
	}, require.Within(5*time.Second))
}

// testPast: other versions of objects are counted apart, and objects that are deleted
// but for these are left out where only current ones are listed.
func testPast(t *testing.T, rows metaapi.Rows) {
	past := func(hidden bool, count, bytes int64) *metaapi.Value {
		p := metaapi.Past{Hidden: hidden, Counters: metaapi.Counters{Count: count, Bytes: bytes}}
		return &metaapi.Value{Head: metaapi.AppendPast(nil, p), Count: 1, Bytes: 1}
	}
	for key, v := range map[string]*metaapi.Value{
		"a": past(false, 1, 10), "b/1": past(true, 2, 20), "b/2": past(true, 1, 5), "c/1": past(true, 1, 0), "c/2": value("h", "1"), "d": past(false, 3, 7),
	} {
		mustPut(t, rows, objectKey(key), v)
	}
	mustPut(t, rows, objectKey("a"), past(false, 3, 30))
	mustPut(t, rows, objectKey("d"), nil)
	wantCounters(t, rows, metaapi.Versions, metaapi.Counters{Count: 7, Bytes: 55})
	for _, q := range []struct {
		r    metaapi.Range
		want string
	}{
		{metaapi.Range{}, "[a b/1 b/2 c/1 c/2]"},
		{metaapi.Range{Current: true}, "[a c/2]"},
		{metaapi.Range{Delimiter: "/"}, "[a b/ c/]"},
		{metaapi.Range{Current: true, Delimiter: "/"}, "[a c/]"},
	} {
		q.r.Table, q.r.Bucket, q.r.Limit = metaapi.Objects, suiteBucket, 10
		page, err := rows.Scan(context.Background(), q.r)
		got := make([]string, len(page.Entries))
		for i, e := range page.Entries {
			got[i] = e.Key
		}
		if err != nil || fmt.Sprint(got) != q.want {
			t.Errorf("%+v lists %v, %v, not %s", q.r, got, err, q.want)
		}
	}
}

// testRowNotes: who asks for notes finds all of each write of an object, in their order.
func testRowNotes(t *testing.T, rows metaapi.Rows) {
	outbox := metaapi.OutboxOf("reader")
	scope := metaapi.Scope{Admission: metaapi.Internal}
	if bound, ok := rows.(*metaapi.ScopedRows); ok {
		scope = bound.Scope()
	}
	scope.Notes = func(now *metaapi.Value) []register.Note {
		if now == nil {
			return []register.Note{{List: uint8(outbox), Name: "a", Text: []byte("gone")}, {List: uint8(outbox), Name: "b", Text: []byte("for good")}}
		}
		return []register.Note{{List: uint8(outbox), Text: now.Head}}
	}
	rows = scope.Bind(rows)

	ctx := t.Context()
	k := objectKey("k")
	put := func(v *metaapi.Value) {
		t.Helper()
		if _, err := rows.Put(ctx, k, v); err != nil {
			t.Fatal(err)
		}
	}
	put(value("1", ""))
	if _, err := rows.Update(ctx, k, func(metaapi.Row) (*metaapi.Value, error) { return value("2", ""), nil }); err != nil {
		t.Fatal(err)
	}
	put(nil)
	if _, err := rows.Put(ctx, metaapi.RowKey{Table: metaapi.Versions, Bucket: k.Bucket, Key: "k", Sub: "s"}, value("no object", "")); err != nil {
		t.Fatal(err)
	}
	page, err := rows.Scan(t.Context(), metaapi.Range{Table: outbox, Bucket: k.Bucket, Limit: 10})
	if err != nil || len(page.Entries) != 4 {
		t.Fatalf("notes %+v, %v", page, err)
	}
	for i, want := range []string{"1", "2", "gone", "for good"} {
		if e := page.Entries[i]; e.Key != "k" || string(e.Head) != want {
			t.Errorf("note %d is %q about %q, want %q", i, e.Head, e.Key, want)
		}
	}
}
