package store

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/gc"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/internal/synthetic"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestSweepLooksUpOnlyDoubtfulOwners(t *testing.T) {
	const objects, deleted = 2*gc.CollectPage + 10, 5
	rows := metatest.NewRows()
	w := newWorld(t, func(o *storage.Options) {
		o.Rows = rows
		o.Verifier = versions.NewVerifier(rows, time.Now)
	})

	bucket := object.BucketID{1}
	require.NoError(t, w.Writer.TakeMany(t.Context(), func(take requests.TakeFunc) error {
		for i := range objects {
			o := synthetic.New(bucket, i)
			require.NoError(t, take(t.Context(), o.Owner, o.Block))
			if i >= deleted {
				require.Value(rows.Put(t.Context(), record.ObjectKey(bucket, o.Owner.Key), o.Row(time.Now()).Value()))(t)
			}
		}
		return nil
	}))

	replaced := synthetic.New(bucket, deleted).Owner
	replaced.Manifest[15]++
	garbage := w.put(t, replaced, []byte("an earlier block list of a live version"))

	w.pass(2 * grace)
	require.NoError(t, w.Sweeper.Sweep(t.Context()))
	if got := w.Counters().Verified.Load(); got != deleted+2 {
		t.Errorf("looked up %d owners, want %d", got, deleted+2)
	}

	w.pass(2 * grace)
	w.collect(t)
	if w.has(t, garbage) {
		t.Error("the replaced block list was kept, want it collected")
	}
	for i := range objects {
		if got, want := w.has(t, synthetic.New(bucket, i).Block.Hash), i >= deleted; got != want {
			t.Errorf("block %d is stored: got %t, want %t", i, got, want)
		}
	}
}

// Expiry and the sweep run in the same maintenance window, so the sweep meets hinted owners.
func TestGuardCountsOnlyOwnersWithoutHint(t *testing.T) {
	w := newWorld(t)
	owners := make([]blockapi.Owner, 60)
	for i := range owners {
		owners[i] = blocktest.Owner()
		w.put(t, owners[i], blocktest.Random(10+i))
		w.kill(owners[i])
	}

	hint := func(some []blockapi.Owner) {
		w.pass(time.Second)
		for _, o := range some {
			w.hint(t, o)
		}
	}
	wantWithheld := func(when string, want int64) {
		t.Helper()
		if got := w.Guard.Withheld(); got != want {
			t.Errorf("withheld %s: got %d, want %d", when, got, want)
		}
	}

	w.pass(2 * grace)
	hint(owners[:20])
	for range 2 {
		w.pass(time.Second)
		require.NoError(t, w.Sweeper.Sweep(t.Context()))
		wantWithheld("after a sweep", 40)
	}

	hint(owners[20:40])
	wantWithheld("after late hints", 20)
	w.restart(t)
	wantWithheld("after a restart", 20)
	w.pass(2 * grace)
	w.collect(t)
	wantWithheld("after garbage collection", 20)
	hint(owners[40:])
	wantWithheld("once all have a hint", 0)
}

// putForgotten stores blocks of synthetic objects, and lets the metadata forget every step-th of them.
func (w *world) putForgotten(t *testing.T, objects, step int) {
	t.Helper()
	require.NoError(t, w.Writer.TakeMany(t.Context(), func(take requests.TakeFunc) error {
		for i := range objects {
			o := synthetic.New(object.BucketID{1}, i)
			require.NoError(t, take(t.Context(), o.Owner, o.Block))
			if i%step == 0 {
				w.kill(o.Owner)
			}
		}
		return nil
	}))
	w.pass(2 * grace)
}

func (w *world) wantAllWithheld(t *testing.T, want int64) {
	t.Helper()
	w.pass(2 * grace)
	w.collect(t)

	dropped := w.Counters().OwnersDropped.Load()
	queued := w.Collector.Queued()
	if got := w.Guard.Withheld(); got != want || queued != want || dropped != 0 {
		t.Errorf("%d owners withheld, %d queued and %d dropped, want %d, %[4]d and 0", got, queued, dropped, want)
	}
}

// Each page has fewer missing owners than the guard allows, but all pages together have more.
func TestGuardAwaitsTheEndOfASlowSweep(t *testing.T) {
	w := newWorld(t)
	w.putForgotten(t, 2000, 20)

	pass := w.Sweeper.NewPass(index.OwnerID{})
	for !require.Value(pass.Step(t.Context()))(t) {
		w.pass(2 * grace)
		w.collect(t)
	}
	w.wantAllWithheld(t, 100)
}

func TestWithheldOwnersLeaveRoomForHints(t *testing.T) {
	for _, objects := range []int{100, 2 * gc.CollectPage} {
		w := newWorld(t, func(o *storage.Options) { o.QueueLimit = 2*gc.CollectPage - 2 })
		w.putForgotten(t, objects, 1)
		for range 3 {
			require.NoError(t, w.Sweeper.Sweep(t.Context()))
			w.wantAllWithheld(t, int64(min(objects, gc.CollectPage)))
		}
	}
}

func TestOldDroppedHintsDoNotExcuseLostRows(t *testing.T) {
	w := newWorld(t)
	w.Counters().HintsLost.Add(1000)
	require.NoError(t, w.Sweeper.Sweep(t.Context()))

	w.putForgotten(t, 50, 1)
	require.NoError(t, w.Sweeper.Sweep(t.Context()))
	w.wantAllWithheld(t, 50)
}
