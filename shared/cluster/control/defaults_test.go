package control

import "testing"

// TestDefaultsAreRememberedWithoutTombstones checks that the access keys and buckets named in a
// server's configuration are remembered without delete markers. A restored control state has no
// delete markers, and the delete markers of buckets expire.
func TestDefaultsAreRememberedWithoutTombstones(t *testing.T) {
	s, ctx := startBroker(t).store(), ctx(t)
	was := func() (key, bucket bool) {
		t.Helper()
		key, err := s.WasKey(ctx, "GKleaked")
		if err != nil {
			t.Fatal(err)
		}
		if bucket, err = s.WasBucket(ctx, "photos"); err != nil {
			t.Fatal(err)
		}
		return key, bucket
	}

	if key, bucket := was(); key || bucket {
		t.Error("something was deleted that never was")
	}
	for range 2 {
		if err := s.NoteDefaults(ctx, "GKleaked", "photos"); err != nil {
			t.Fatal(err)
		}
	}

	if key, bucket := was(); !key || !bucket {
		t.Errorf("deleted defaults are forgotten: key %t, bucket %t", key, bucket)
	}
}
