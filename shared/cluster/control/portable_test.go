package control

import (
	"reflect"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// TestAdoptSkipsDeletedRecords checks that Adopt restores a deleted access key only if the
// parameter `revive` is true.
func TestAdoptSkipsDeletedRecords(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	_, gone := b.createCluster(s, m, "one")
	saved, err := m.Portable()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), gone.ID); err != nil {
		t.Fatal(err)
	}

	out, err := s.Adopt(ctx(t), saved, false)
	if err != nil || out.Written != 0 || !slices.Equal(out.Deleted, []string{keyOfKey(gone.ID)}) {
		t.Errorf("an old backup: %+v, %v", out, err)
	}
	if out, err := s.Adopt(ctx(t), saved, true); err != nil || out.Written != 1 || b.sync(s, m).Key(gone.ID) == nil {
		t.Errorf("when it is wanted: %+v, %v", out, err)
	}
}

// TestAdoptReportsKeptRecords checks that Adopt leaves a differing record unchanged, and reports the
// fields that differ.
func TestAdoptReportsKeptRecords(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	_, key := b.createCluster(s, m, "one")
	saved, err := m.Portable()
	if err != nil {
		t.Fatal(err)
	}
	if out, err := s.Adopt(ctx(t), saved, false); err != nil || len(out.Kept) > 0 {
		t.Errorf("when nothing differs: %+v, %v", out, err)
	}

	if _, _, err := s.UpdateKey(ctx(t), key.ID, func(k *catalog.Key) error { k.Name = "another"; return nil }); err != nil {
		t.Fatal(err)
	}
	want := []Kept{{keyOfKey(key.ID), []string{"name"}}}
	if out, err := s.Adopt(ctx(t), saved, false); err != nil || !reflect.DeepEqual(out.Kept, want) {
		t.Errorf("got %+v, %v, want %v kept", out, err, want)
	}
}
