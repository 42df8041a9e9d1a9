package s3_test

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// cutRows is a metadata store that loses its quorum once the field `cut` is set. Without a quorum,
// the store serves only stale reads.
type cutRows struct {
	metaapi.Rows
	cut   atomic.Bool
	since time.Time
}

func (r *cutRows) read(ctx context.Context) error {
	stale := metaapi.StaleOf(ctx)
	switch {
	case !r.cut.Load():
		return nil
	case stale == nil:
		return fault.New(fault.Unavailable, "cut off")
	}
	stale.Note(r.since, false)
	return nil
}

func (r *cutRows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if err := r.read(ctx); err != nil {
		return metaapi.Row{}, err
	}
	return r.Rows.Get(ctx, key)
}

func (r *cutRows) Scan(ctx context.Context, q metaapi.Range) (metaapi.Page, error) {
	if err := r.read(ctx); err != nil {
		return metaapi.Page{}, err
	}
	return r.Rows.Scan(ctx, q)
}

func (r *cutRows) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	if r.cut.Load() {
		return metaapi.Written{}, fault.New(fault.Unavailable, "cut off")
	}
	return r.Rows.Put(ctx, key, v)
}

func (r *cutRows) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	return metatest.UpdateMany(ctx, r, changes)
}

func (r *cutRows) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	if r.cut.Load() {
		return metaapi.Written{}, fault.New(fault.Unavailable, "cut off")
	}
	return r.Rows.Update(ctx, key, decide)
}

// TestStaleReads: without a quorum, a bucket that allows stale reads still serves read operations,
// and marks their responses as stale. All other operations fail.
func TestStaleReads(t *testing.T) {
	rows := &cutRows{Rows: metatest.NewRows(), since: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	e := start(t, setup{store: newStore(rows, blocktest.NewStore(), slog.New(slog.DiscardHandler), storeConfig{})})
	const object = "/photos/cat"
	if a := e.request(owner, http.MethodPut, object, []byte("meow"), "Cache-Control", "max-age=31536000"); a.StatusCode != http.StatusOK {
		t.Fatalf("got %+v, want status 200", a)
	}

	allow := func(on bool) {
		t.Helper()
		if err := e.dir.configure(owner.ID, e.dir.buckets[bucket].ID, func(b *catalog.Bucket) { b.StaleReads = setting.StaleReads(on) }); err != nil {
			t.Fatal(err)
		}
	}

	allow(true)
	if a := e.request(reader, http.MethodGet, object, nil); a.Header.Get("X-Hangar-Stale") != "" || a.Header.Get("Cache-Control") != "max-age=31536000" {
		t.Errorf("with a quorum: %v", a.Header)
	}

	rows.cut.Store(true)
	for target, status := range map[string]int{object: 200, "/photos/dog": 404, "/photos?list-type=2": 200, object + "?tagging": 200} {
		a := e.request(reader, http.MethodGet, target, nil)
		if a.StatusCode != status || a.Header.Get("X-Hangar-Stale") != "Fri, 02 Jan 2026 03:04:05 GMT" || a.Header.Get("Cache-Control") != "private, no-cache" {
			t.Errorf("GET %s: %d %v %s", target, a.StatusCode, a.Header, a.body)
		}
	}

	for _, r := range []struct {
		method, target string
		header         []string
	}{
		{http.MethodPut, object, nil},
		{http.MethodPut, object, []string{"If-None-Match", "*"}},
		{http.MethodPut, "/photos/copy", []string{"X-Amz-Copy-Source", object}},
		{http.MethodDelete, object, nil},
		{http.MethodPost, object + "?uploads", nil},
	} {
		if a := e.request(owner, r.method, r.target, nil, r.header...); a.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s %s %v: %d %s; want status 503", r.method, r.target, r.header, a.StatusCode, a.body)
		}
	}

	allow(false)
	if a := e.request(reader, http.MethodGet, object, nil); a.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a bucket that is not set so: %d %s", a.StatusCode, a.body)
	}
}

// TestOperationsThatAllowStaleReads: only read operations may use stale data.
func TestOperationsThatAllowStaleReads(t *testing.T) {
	for _, o := range s3.Operations() {
		shows := strings.HasPrefix(o.Op, "Get") || strings.HasPrefix(o.Op, "Head") || strings.HasPrefix(o.Op, "List")
		if o.StaleOK && (!shows || !slices.Contains([]string{http.MethodGet, http.MethodHead}, o.Method)) {
			t.Errorf("%s may be answered by what is old", o.Op)
		}
	}
}
