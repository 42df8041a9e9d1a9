package versions_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// putVersions adds versions, one per second.
func (w *world) putVersions(count int) {
	for range count {
		w.now = w.now.Add(time.Second)
		w.put(true, false)
	}
}

// topPages returns the pages that the object's row references, by height.
func (w *world) topPages() [][]record.PageRef {
	row := require.Value(w.rows.Get(w.t.Context(), record.ObjectKey(w.at.Bucket, w.at.Key)))(w.t)
	return require.Value(record.DecodeObject(row.Value))(w.t).Older
}

func (w *world) children(parent record.PageRef) []record.PageRef {
	row := require.Value(w.rows.Get(w.t.Context(), record.PageKey(w.at.Bucket, w.at.Key, parent.ID)))(w.t)
	return require.Value(record.DecodeHistoryPage(row.Value.Body))(w.t).Pages
}

// losePage deletes the row of a page, and removes its versions from the expected history.
func (w *world) losePage(p record.PageRef) {
	require.Value(w.rows.Put(w.t.Context(), record.PageKey(w.at.Bucket, w.at.Key, p.ID), nil))(w.t)
	w.want = slices.DeleteFunc(w.want, func(k known) bool { return p.Oldest <= k.name.Serial && k.name.Serial <= p.Newest })
}

// dropPages gives up pages of which no content has survived.
func (w *world) dropPages(lost versions.LostPages) (dropped bool) {
	w.update(func(c *versions.Change) (err error) {
		dropped, err = c.RebuildPages(lost, nil, nil)
		return err
	})
	return dropped
}

func TestDroppingLostPagesKeepsAllOtherVersions(t *testing.T) {
	const versionsWithTwoHeights = 3300
	for name, choose := range map[string]func(*world) []record.PageRef{
		"the newest page":        func(w *world) []record.PageRef { return w.topPages()[0][:1] },
		"a page of pages":        func(w *world) []record.PageRef { return w.topPages()[1] },
		"pages below a page":     func(w *world) []record.PageRef { return w.children(w.topPages()[1][0])[3:5] },
		"all children of a page": func(w *world) []record.PageRef { return w.children(w.topPages()[1][0]) },
		"all pages":              func(w *world) []record.PageRef { return slices.Concat(w.topPages()...) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.putVersions(versionsWithTwoHeights)
			pages := choose(w)
			for _, p := range pages {
				w.losePage(p)
			}

			lost := require.Value(w.s.FindLostPages(t.Context(), w.at))(t)
			if len(lost) != len(pages) || slices.ContainsFunc(pages, func(p record.PageRef) bool { return lost[p.ID] != p }) {
				t.Fatalf("lost pages: got %v, want %v", lost, pages)
			}
			if first, second := w.dropPages(lost), w.dropPages(lost); !first || second {
				t.Fatalf("dropped: got %v and then %v, want true and then false", first, second)
			}

			w.check(rand.New(rand.NewPCG(1, 2)))
			for _, p := range pages {
				if state := require.Value(w.s.AsOf(t.Context(), w.at, time.UnixMicro(int64(p.Newest))))(t); !state.Gap {
					t.Errorf("at the time of a dropped version: got %+v, want a gap", state)
				}
			}
			w.remove(len(w.want) - 1)
		})
	}
}

// afterFirstRead runs a function between the read of an object's row and the reads of its pages.
type afterFirstRead struct {
	metaapi.Rows
	done   atomic.Bool
	change func()
}

func (a *afterFirstRead) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	row, err := a.Rows.Get(ctx, key)
	if !a.done.Swap(true) {
		a.change()
	}
	return row, err
}

func TestAPageThatAConcurrentChangeReplacesIsNotLost(t *testing.T) {
	const versionsWithPage = 70
	w := newWorld(t)
	w.putVersions(versionsWithPage)

	racing := w.s
	racing.Rows = &afterFirstRead{Rows: w.rows, change: func() { w.remove(len(w.want) - 1) }}
	if lost := require.Value(racing.FindLostPages(t.Context(), w.at))(t); len(lost) > 0 {
		t.Errorf("lost pages: got %v, want none", lost)
	}
}
