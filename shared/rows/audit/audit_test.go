package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func writer(rows metaapi.Rows, ready func() error, targets ...string) *Writer {
	return NewWriter(Options{Rows: rows, Log: Requests, Targets: targets, Ready: ready, Logger: slog.New(slog.DiscardHandler)})
}

func always() error { return nil }

func flush(t *testing.T, w *Writer) {
	t.Helper()
	if err := w.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func readAll(t *testing.T, rows metaapi.Rows, f Filter) (all []Entry) {
	t.Helper()
	for after, more := "", true; more; more = after != "" {
		some, next, err := Requests.Read(t.Context(), rows, f, after)
		if err != nil {
			t.Fatal(err)
		}
		all, after = append(all, some...), next
	}
	return all
}

// TestReadingByTime checks that each entry in a time range is returned exactly once, across pages
// and across calls of Read.
func TestReadingByTime(t *testing.T) {
	const n, apart = 3000, 7 * time.Second // more pages than one call of Read fetches
	rows := metatest.NewRows()
	w := writer(rows, always)
	for i := range n {
		w.Add(Entry{Time: noon.Add(time.Duration(i) * apart), ID: fmt.Sprint(i), Operation: "GetObject"})
	}

	flush(t, w)
	for _, c := range [][2]int{{0, n}, {4, 5}, {13, 2990}, {n, n + 1}} {
		got := readAll(t, rows, Filter{Since: noon.Add(time.Duration(c[0]) * apart), Until: noon.Add(time.Duration(c[1]) * apart)})
		if len(got) != min(c[1], n)-c[0] {
			t.Fatalf("%v: %d entries", c, len(got))
		}
		for i, e := range got {
			if e.ID != fmt.Sprint(c[0]+i) {
				t.Fatalf("%v: entry %d is %s", c, i, e.ID)
			}
		}
	}
}

func TestFilters(t *testing.T) {
	rows := metatest.NewRows()
	w := writer(rows, always)
	batch := Entry{Time: noon, ID: "batch", Operation: "DeleteObjects", Bucket: "photos", BucketID: "1", BytesIn: 9, Actor: Actor{Key: "temporary", Parent: "GK1", Name: "phone"}}
	for i := range 120 {
		batch.Objects = append(batch.Objects, Object{Key: fmt.Sprintf("%03d", i)})
	}

	batch.Objects[77].Error = "AccessDenied"
	w.Add(batch)
	w.Add(Entry{Time: noon, ID: "denied", Operation: "GetObject", Bucket: "local-name", BucketID: "1", Error: "AccessDenied", Objects: []Object{{Key: "x"}},
		Actor: Actor{Address: "192.0.2.1", Agent: strings.Repeat("ü", 5000)}})
	flush(t, w)

	for f, want := range map[Filter]int{
		{}: 121, {Who: "GK1"}: 120, {Who: "phone"}: 120, {Who: "192.0.2.1"}: 1, {Who: "GK"}: 0, {Bucket: "photos"}: 120, {Bucket: "photos", BucketID: "1"}: 121,
		{Operation: "delete"}: 120, {Prefix: "11"}: 10, {Failed: true}: 2, {Failed: true, Prefix: "07"}: 1,
	} {
		objects, bytesIn := 0, int64(0)
		for _, e := range readAll(t, rows, f) {
			objects, bytesIn = objects+len(e.Objects), bytesIn+e.BytesIn
			if len(e.Agent) > maxText+len("…") {
				t.Errorf("an agent of %d bytes", len(e.Agent))
			}
		}
		if objects != want || bytesIn > 9 {
			t.Errorf("%+v: %d objects and %d bytes, want %d objects", f, objects, bytesIn, want)
		}
	}
}

// TestEntriesWaitWithinBounds checks that the buffer stays bounded while nothing can be stored, and
// that the log later records how many entries were dropped.
func TestEntriesWaitWithinBounds(t *testing.T) {
	rows, down := metatest.NewRows(), errors.New("down")
	w := writer(rows, func() error { return down })
	const n = 40
	for range n {
		w.Add(Entry{Time: time.Now(), Input: strings.Repeat("x", 1<<20)})
	}

	if err := w.Flush(t.Context()); err == nil || w.waiting > maxWaiting+2<<20 {
		t.Fatalf("%d bytes wait, %v", w.waiting, err)
	}
	down = nil
	flush(t, w)
	flush(t, w)
	all := readAll(t, rows, Filter{})
	if last := all[len(all)-1]; last.Operation != OperationLost || last.Lost == 0 || int(last.Lost)+len(all)-1 != n || w.waiting != 0 {
		t.Errorf("%d entries, of which the last says %d are lost; %d bytes wait", len(all), last.Lost, w.waiting)
	}
}

// TestPrune checks that the age and size limits bound an audit log, and also bound the outbox of a
// target that never receives anything.
func TestPrune(t *testing.T) {
	rows := metatest.NewRows()
	w := writer(rows, always, "dead")
	const n = 2*pagesPerRead + 10
	for i := range n {
		w.Add(Entry{Time: noon.Add(time.Duration(i) * time.Hour), ID: fmt.Sprintf("%04d", i)})
	}

	flush(t, w)
	prune := func(before time.Time, most int64, want int, wantMissed ...string) int64 {
		t.Helper()
		missed, err := Requests.Prune(t.Context(), rows, before, most)
		waiting, _ := Requests.Queue(rows, "dead").Waiting(t.Context())
		size, _ := rows.Counters(t.Context(), metaapi.Logs, Requests.Bucket())
		left := readAll(t, rows, Filter{})
		if err != nil || !slices.Equal(missed, wantMissed) || len(left) < want-1 || len(left) > want || int(waiting.Count) != len(left) || size.Bytes > most ||
			left[len(left)-1].ID != fmt.Sprintf("%04d", n-1) {
			t.Fatalf("%d entries and %d notes are left, want %d; missed by %v; %v", len(left), waiting.Count, want, missed, err)
		}
		return size.Bytes
	}

	prune(time.Time{}, 1<<30, n)
	size := prune(noon.Add((n-100)*time.Hour), 1<<30, 100, "dead")
	prune(noon, size/4, 25, "dead")
}

func BenchmarkAdd(b *testing.B) {
	w := writer(nil, always)
	e := Entry{Time: noon, ID: "0123456789ABCDEF", Via: ViaS3, Operation: "PutObject", Bucket: "photos", Objects: []Object{{Key: "2026/01/a.jpg"}}, Status: 200}
	for b.Loop() {
		w.Add(e)
		if len(w.closed) > 0 {
			w.closed, w.waiting = nil, 0
		}
	}
}
