package expirer

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// racingRows lets a client write before each conditional write of the expirer, and counts the
// history pages that the expirer reads.
type racingRows struct {
	metaapi.Rows
	client    func()
	inClient  bool
	pageReads atomic.Int64
}

func (w *world) race(client func()) *racingRows {
	r := &racingRows{Rows: w.rows, client: client}
	w.e.Versions.Rows = r
	return r
}

func (r *racingRows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if key.Table == metaapi.Versions && !record.IsContentSub(key.Sub) && !r.inClient {
		r.pageReads.Add(1)
	}
	return r.Rows.Get(ctx, key)
}

func (r *racingRows) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	if !r.inClient {
		r.inClient = true
		r.client()
		r.inClient = false
	}
	return r.Rows.Update(ctx, key, decide)
}

func (w *world) history(b object.BucketID, key string) []record.ObjectHead {
	w.t.Helper()
	all, _, err := w.e.Versions.List(w.t.Context(), versions.Location{Bucket: b, Key: key}, nil, 1<<20)
	require.NoError(w.t, err)
	return all
}

func TestBusyKeyExpiresWithoutRereadingItsHistory(t *testing.T) {
	const expired, recent, perPage = 4 * maxVersions, 4 * maxVersions, 48
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "r", Enabled: true, NoncurrentDays: 1})
	for range expired + 1 {
		w.put(b, "k")
	}
	w.now = w.now.AddDate(0, 0, 3)
	for range recent {
		w.put(b, "k")
	}

	written := 0
	rows := w.race(func() {
		w.put(b, "k")
		written++
	})
	w.run(0)
	if got, most := rows.pageReads.Swap(0), int64(2*(expired+recent)/perPage); got > most {
		t.Errorf("read %d history pages, want each at most twice: %d", got, most)
	}

	w.run(0)
	if got := rows.pageReads.Load(); got > 3 {
		t.Errorf("a run without expired versions read %d history pages, want at most 3", got)
	}
	if got, want := len(w.history(b, "k")), 1+recent+written; got != want {
		t.Errorf("%d versions are left, want %d", got, want)
	}
}

func TestConcurrentChangesProtectVersions(t *testing.T) {
	for name, c := range map[string]struct {
		keep   int32
		client func(c *versions.Change, all []record.ObjectHead) error
		want   string
	}{
		"it becomes current": {0, removeLatest, "7"},
		"it is now kept":     {1, removeLatest, "7 8"},
		"it gets a legal hold": {0, func(c *versions.Change, all []record.ObjectHead) error {
			return c.Alter(all[2].Name(), func(a *record.Attributes) error {
				a.Hold = record.Held
				return nil
			})
		}, "6 8"},
	} {
		w := newWorld(t)
		b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "r", Enabled: true, NoncurrentDays: 1, KeepNoncurrent: c.keep})
		for range 4 {
			w.put(b, "k")
			w.now = w.now.AddDate(0, 0, 1)
		}

		all := w.history(b, "k")
		w.race(func() { w.change(b, "k", func(change *versions.Change) error { return c.client(change, all) }) })
		w.run(5)
		w.want(name, w.left(b, "k"), c.want)
	}
}

func removeLatest(c *versions.Change, all []record.ObjectHead) error {
	_, err := c.Remove(all[0].Name(), false)
	return err
}

func TestCorruptObjectIsSkippedAndReported(t *testing.T) {
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "r", Enabled: true, NoncurrentDays: 1})
	for _, key := range strings.Fields("a a b b c c") {
		w.put(b, key)
	}

	key := record.ObjectKey(b, "a")
	intact := require.Value(w.rows.Get(t.Context(), key))(t).Value
	require.Value(w.rows.Put(t.Context(), key, &metaapi.Value{Head: intact.Head, Body: []byte{0xFF}}))(t)

	w.now = w.now.AddDate(0, 0, 3)
	var at []byte
	failures := 0
	for end := false; !end && failures <= maxFailures; {
		var err error
		if at, end, err = w.e.Step(t.Context(), at); err != nil {
			failures++
		}
	}

	w.want("a later key", w.left(b, "c"), "3")
	if n, err := w.e.Skipped(); n != 1 || !strings.HasPrefix(err.Error(), `"a"`) {
		t.Errorf("skipped %d objects (%v), want the corrupt one", n, err)
	}

	require.Value(w.rows.Put(t.Context(), key, intact))(t)
	w.run(0)
	if n, err := w.e.Skipped(); n != 0 {
		t.Errorf("skipped %d objects after the repair (%v), want none", n, err)
	}
}

// The writes of one round share their disk syncs, and each round sends one deletion hint.
func TestScatteredObjectsExpireInFullRounds(t *testing.T) {
	const rounds = 2
	w := newWorld(t)
	b := w.bucket(setting.Unversioned, setting.LifecycleRule{ID: "r", Enabled: true, ExpireAfterDays: 1})
	for i := range rounds * maxParallel {
		w.put(b, fmt.Sprintf("%02d-new", i))
		w.put(b, fmt.Sprintf("%02d-old", i), func(h *record.ObjectHead) {
			h.Blocks = true
			h.Modified = w.now.AddDate(-1, 0, 0)
		})
	}

	w.run(0)
	if w.released != rounds*maxParallel || w.hints != rounds {
		t.Errorf("%d objects expired in %d rounds, want %d in %d", w.released, w.hints, rounds*maxParallel, rounds)
	}
}
