package versions_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestVersionAboveALostOneCanBeDeleted(t *testing.T) {
	ctx, w := t.Context(), newWorld(t)
	w.putVersions(3)
	lost := w.want[1]
	key := record.ContentKey(w.at.Bucket, w.at.Key, lost.name)
	saved := require.Value(w.rows.Get(ctx, key))(t).Value
	require.Value(w.rows.Put(ctx, key, nil))(t)

	_, err := w.s.Update(ctx, w.at, func(c *versions.Change) error {
		_, err := c.Remove(w.want[0].name, false)
		return err
	})
	if !fault.Is(err, fault.Corrupt) {
		t.Fatalf("below the feature level: got %v, want Corrupt", err)
	}
	w.s.PromoteLost = func() bool { return true }
	w.remove(0)
	w.s.PromoteLost = nil

	expectLost := func() {
		t.Helper()
		if _, err := w.s.Version(ctx, w.at, lost.name); !fault.Is(err, fault.Corrupt) {
			t.Fatalf("read of the lost version: got %v, want Corrupt", err)
		}
		if row := require.Value(w.rows.Get(ctx, key))(t); row.Value != nil {
			t.Fatal("the lost content row was replaced, so it cannot be restored")
		}
	}
	latest := require.Value(w.s.Latest(ctx, w.at))(t)
	if _, err := latest.Body(); latest.Name() != lost.name || !fault.Is(err, fault.Corrupt) {
		t.Fatalf("latest version: got %s and %v, want %s and Corrupt", latest.Name(), err, lost.name)
	}
	require.NoError(t, w.s.RepairContentRow(ctx, w.at, latest))
	w.tag(0)
	expectLost()

	require.Value(w.rows.Put(ctx, key, saved))(t)
	if got := require.Value(w.s.Latest(ctx, w.at))(t).Content; !bytes.Equal(got, lost.content) {
		t.Errorf("after the restore of the content row: got %q, want %q", got, lost.content)
	}
	w.check(rand.New(rand.NewPCG(1, 1))) //nolint:gosec // the same each time

	require.Value(w.rows.Put(ctx, key, nil))(t)
	w.putVersions(1)
	expectLost()
}

func TestRebuildingLostPagesKeepsAllContent(t *testing.T) {
	const count = 3300 // enough for pages of two heights
	ctx, w := t.Context(), newWorld(t)
	for range count {
		w.now = w.now.Add(time.Second)
		head, content := newVersion(true, w.now.String())
		head.Modified, head.Apart = w.now.UTC(), true
		require.NoError(t, w.s.ContentRow(ctx, w.at, &head, content))
		w.update(func(c *versions.Change) error { return c.Put(head, content) })
	}
	before, _, err := w.s.List(ctx, w.at, nil, count)
	require.NoError(t, err)
	pages := []record.PageRef{w.topPages()[0][1], w.topPages()[1][0]}
	for _, p := range pages {
		w.losePage(p)
	}

	inFlight, content := newVersion(true, "not committed yet")
	inFlight.Modified = w.now.UTC()
	require.NoError(t, w.s.ContentRow(ctx, w.at, &inFlight, content))

	lost := require.Value(w.s.FindLostPages(ctx, w.at))(t)
	contents := require.Value(w.s.ContentHeads(ctx, w.at))(t)
	w.update(func(c *versions.Change) error {
		_, err := c.RebuildPages(lost, contents, func(*record.ObjectHead) record.Attributes { return record.Attributes{Hold: record.Held} })
		return err
	})

	after, _, err := w.s.List(ctx, w.at, nil, 2*count)
	if err != nil || len(after) != count {
		t.Fatalf("got %d versions and %v, want %d", len(after), err, count)
	}
	for i, h := range after {
		wasLost := slices.ContainsFunc(pages, func(p record.PageRef) bool { return p.Oldest <= before[i].Serial && before[i].Serial <= p.Newest })
		if h.Version != before[i].Version || versions.Locked(&h, w.now) != wasLost {
			t.Fatalf("version %d: got %+v, want the content of %+v, and a hold only if it was lost", i, h, before[i])
		}
		if i%100 == 0 {
			require.Value(w.s.Version(ctx, w.at, h.Name()))(t)
		}
	}
}
