package control

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// TestTombstonesArePurged checks that the delete marker of an alias is removed after a week, and
// that the delete marker of an access key stays. A mirror that missed the deletion must still drop
// the alias, whether the mirror's state comes from an export file or from memory.
func TestTombstonesArePurged(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	kept, withdrawn := b.createCluster(s, m, "one")
	if _, err := s.put(ctx(t), keyOfAlias("gone"), catalog.Alias{}, 0); err != nil {
		t.Fatal(err)
	}

	b.sync(s, m)
	file := filepath.Join(t.TempDir(), "control.export")
	if err := m.Export(file); err != nil {
		t.Fatal(err)
	}

	offline := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet}))(t)
	behind := readerFrom(offline.nc, &offline.mu, quiet, nil) // stops before the deletion
	catchUp := func() error { return offline.catchUp(ctx(t), behind, require.Value(behind.pollExtent(ctx(t)))(t)) }
	require.NoError(t, catchUp())

	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), withdrawn.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := s.remove(ctx(t), keyOfAlias("gone"), revOf(m, keyOfAlias("gone"))); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "since"}); err != nil { // becomes the newest change that affects authorization
		t.Fatal(err)
	}

	access := b.sync(s, m).Access
	now := time.Now()
	for _, day := range []int{0, 1, 8, 8} {
		if err := s.ForgetMarkers(ctx(t), m, now.AddDate(0, 0, day)); err != nil {
			t.Fatal(err)
		}
		b.sync(s, m)
		if e, err := s.read(ctx(t), keyOfAlias("gone")); err != nil || day < 8 && !e.marker {
			t.Errorf("on day %d: %+v, %v", day, e, err)
		}
	}

	if e, err := s.read(ctx(t), keyOfAlias("gone")); err != nil || e.rev != 0 {
		t.Fatalf("the marker stays: %+v, %v", e, err)
	}
	if e, err := s.read(ctx(t), keyOfKey(withdrawn.ID)); err != nil || !e.marker || e.rev == 0 {
		t.Errorf("it is forgotten that a key was withdrawn: %+v, %v", e, err)
	}

	fresh := b.mirror(MirrorOptions{PersistTo: file}) // the export file still has the deleted alias
	if v := b.sync(s, fresh); len(aliases(v)) > 0 || v.Key(withdrawn.ID) != nil || v.Key(kept.ID) == nil || v.Access != access || fresh.Doubt() != nil {
		t.Errorf("a process that was away: access %d instead of %d, %v", v.Access, access, fresh.Doubt())
	}

	if err := catchUp(); !fault.Is(err, fault.Conflict) {
		t.Fatalf("a process that was offline: got %v, want a conflict", err)
	}
	behind = behind.fromStart()
	require.NoError(t, catchUp())
	if got := aliases(offline.View()); len(got) > 0 || offline.Doubt() != nil {
		t.Errorf("a process that was offline: got the aliases %v and the doubt %v, want neither", got, offline.Doubt())
	}
}

// PurgeDeletes is the call behind nats kv compact.
func TestCompactionByNATSToolsKeepsMarkers(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	_, withdrawn := b.createCluster(s, m, "one")
	file := filepath.Join(t.TempDir(), "control.export")
	b.sync(s, m)
	require.NoError(t, m.Export(file))

	require.Value(s.DeleteKey(ctx(t), m.View(), withdrawn.ID))(t)
	require.Value(s.put(ctx(t), keyOfAlias("later"), catalog.Alias{}, 0))(t)
	bucket := require.Value(require.Value(jetstream.New(b.connect()))(t).KeyValue(ctx(t), BucketName))(t)
	require.NoError(t, bucket.PurgeDeletes(ctx(t), jetstream.DeleteMarkersOlderThan(-1)))

	if e, err := s.read(ctx(t), keyOfKey(withdrawn.ID)); err != nil || !e.marker || e.rev == 0 {
		t.Fatalf("got %+v and %v, want the marker of the deleted key", e, err)
	}
	returned := b.mirror(MirrorOptions{PersistTo: file})
	if v := b.sync(s, returned); v.Key(withdrawn.ID) != nil || returned.Doubt() != nil {
		t.Errorf("a process that was offline: got the key %v and the doubt %v, want neither", v.Key(withdrawn.ID), returned.Doubt())
	}
}

// Purged markers explain a missing alias, but never a missing record of another kind.
func TestPurgedMarkersExcuseOnlyTheirOwnKinds(t *testing.T) {
	for key, want := range map[string]int{keyOfAlias("name"): 0, "test.record": 1} {
		known, stream := newState(quiet), newState(quiet)
		known.apply(key, require.Value(encodeRecord(catalog.Alias{}))(t), false, 1)
		stream.markers.Gone = 2
		if got := stream.differing(known); got != want {
			t.Errorf("without %s: got %d differing records, want %d", key, got, want)
		}
	}
}
