package control

import (
	"bytes"
	"net"
	"slices"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func startFollower(t *testing.T, source *Mirror) *Mirror {
	near, far := net.Pipe()
	m, run, err := NewFollower(near, quiet)
	require.NoError(t, err)

	var running sync.WaitGroup
	running.Go(func() { _ = source.Feed(t.Context(), far) })
	running.Go(func() { _ = run(t.Context()) })
	t.Cleanup(running.Wait)
	return m
}

func wantSameView(t *testing.T, got, want *View) {
	t.Helper()
	if got.Revision != want.Revision || got.Access != want.Access || got.Cluster.ID != want.Cluster.ID {
		t.Errorf("got the revisions %d and %d of %q, want %d and %d of %q", got.Revision, got.Access, got.Cluster.ID, want.Revision, want.Access, want.Cluster.ID)
	}
	if a, b := slices.Collect(under(got.records, "")), slices.Collect(under(want.records, "")); !slices.Equal(a, b) {
		t.Errorf("records: got %q, want %q", a, b)
	}
}

func TestFollowerShowsOnlyVerifiedRecords(t *testing.T) {
	c := newSignedCluster(t, true)
	follower := startFollower(t, c.m)
	newKey(t, c.s)
	require.NoError(t, follower.Fresh(ctx(t)))
	wantSameView(t, follower.View(), c.view())

	key := keyOfBucket(c.bucket)
	forged := c.raw(key)
	forged.value = bytes.ReplaceAll(forged.value, []byte(c.key.ID), []byte("stranger"))
	c.overwrite(key, forged)
	require.NoError(t, follower.Fresh(ctx(t)))
	wantSameView(t, follower.View(), c.wantRefused(key))
}

func TestFollowerGoesBackToOlderRecords(t *testing.T) {
	s := newState(quiet)
	shown := emptyView()
	for _, revisions := range []map[string]uint64{{"a": 1, "b": 5, "d": 6, "e": 7}, {"b": 2, "c": 8, "d": 6}} {
		source := newState(quiet)
		for key, revision := range revisions {
			source.apply(key, []byte("{}"), false, revision)
		}

		want := source.snapshot(emptyView())
		s.applyUpdate(difference(shown, want))
		shown = s.snapshot(shown)
		wantSameView(t, shown, want)
	}
}
