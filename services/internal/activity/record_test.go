package activity

import (
	"context"
	"crypto/rand"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// runRecord runs a Record until the returned function is called, or the test ends.
func runRecord(t *testing.T, rows metaapi.Rows) (r *Record, stop func()) {
	r = NewRecord(rows, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return r, stop
}

func request(id, kind string) func() audit.Entry {
	return func() audit.Entry {
		return audit.Entry{Time: time.Now(), ID: id, Kinds: []string{kind}, Message: rand.Text() + rand.Text()}
	}
}

func stored(t *testing.T, rows metaapi.Rows, f audit.Filter) []audit.Entry {
	t.Helper()
	return require.Value(Search{Filter: f, Limit: 10}.Stored(t.Context(), rows))(t).Entries
}

func TestFloodDisplacesNoDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows := metatest.NewRows()
		r, stop := runRecord(t, rows)
		r.Add(Deleted, request("before", audit.KindDeleted))
		const seconds, perSecond = 200, 100
		for i := range seconds * perSecond {
			r.Add(Anonymous, request(strconv.Itoa(i), audit.KindDenied))
			time.Sleep(time.Second / perSecond)
		}
		r.Add(Deleted, request("after", audit.KindDeleted))
		stop()

		s := Search{Filter: audit.Filter{Kind: audit.KindDenied}, Limit: seconds * perSecond}
		found := require.Value(s.Stored(t.Context(), rows))(t)
		gaps := s.Dropped(found)
		if len(gaps) != 1 || int(gaps[0].Dropped)+len(found.Entries) != seconds*perSecond || len(found.Entries) > burst+5*seconds {
			t.Errorf("got %d requests and the gaps %v, want at most 5 a second, and a count of the others", len(found.Entries), gaps)
		}

		const limit = 1 << 20
		require.NoError(t, Prune(t.Context(), rows, time.Time{}, limit))
		if size := require.Value(rows.Counters(t.Context(), metaapi.Logs, sections[Anonymous].log.Bucket()))(t); size.Bytes > limit/16 {
			t.Errorf("anonymous requests take %d bytes, want at most %d", size.Bytes, limit/16)
		}
		if got := stored(t, rows, audit.Filter{Kind: audit.KindDeleted}); len(got) != 2 {
			t.Errorf("deletions: got %v, want two", got)
		}
		gaps = require.Value(Search{}.Gaps(t.Context(), rows, audit.Found{}))(t)
		if len(gaps) != 1 || gaps[0].Section != "anonymous" || gaps[0].PrunedBefore.IsZero() {
			t.Errorf("gaps: got %v, want the pruning of anonymous requests", gaps)
		}

		require.NoError(t, Prune(t.Context(), rows, time.Now().Add(time.Minute), limit))
		gaps = require.Value(Search{}.Gaps(t.Context(), rows, audit.Found{}))(t)
		if got := stored(t, rows, audit.Filter{}); len(got)+len(gaps) > 0 {
			t.Errorf("after the age limit: got %v and the gaps %v, want nothing", got, gaps)
		}
	})
}

func TestProbesLetDisksSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows := metatest.NewRows()
		r, _ := runRecord(t, rows)
		for i := range 3 * 60 {
			r.Add(Anonymous, request(strconv.Itoa(i), audit.KindDenied))
			r.Add(Routine, request("missing", audit.KindFailed))
			time.Sleep(time.Minute)
		}
		if got := stored(t, rows, audit.Filter{}); len(got) > 0 {
			t.Errorf("probes were stored: %v", got)
		}
		if got := require.Value(r.unstored(Search{Filter: audit.Filter{ID: "0"}, Limit: 1}))(t); len(got.Entries) != 1 {
			t.Errorf("the first probe: got %v from memory, want one entry", got)
		}

		r.Add(Failed, request("failure", audit.KindFailed))
		time.Sleep(10 * time.Second)
		for _, id := range []string{"failure", "0"} {
			if got := stored(t, rows, audit.Filter{ID: id}); len(got) != 1 {
				t.Errorf("request %s after a failure: got %v, want one entry", id, got)
			}
		}
	})
}

func TestWatchersAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchers
		photos := Watch{ID: "0", Filter: audit.Filter{Bucket: "photos"}}
		require.Value(w.poll(photos))(t)
		for range watchBacklog + 3 {
			w.Add(audit.Entry{Bucket: "photos"})
			w.Add(audit.Entry{Bucket: "other"})
		}
		if got := require.Value(w.poll(photos))(t); len(got.Entries) != watchBacklog || got.Skipped != 3 || got.Started {
			t.Errorf("got %d requests and %d skipped, want %d and 3", len(got.Entries), got.Skipped, watchBacklog)
		}

		for i := range maxWatchers {
			require.Value(w.poll(Watch{ID: strconv.Itoa(i)}))(t)
		}
		if _, err := w.poll(Watch{ID: "one more"}); !fault.Is(err, fault.Overloaded) {
			t.Errorf("one view too many: got %v, want Overloaded", err)
		}

		time.Sleep(watchTimeout + time.Second)
		w.Add(audit.Entry{})
		if w.Active() {
			t.Error("views that no longer poll still collect requests")
		}
	})
}
