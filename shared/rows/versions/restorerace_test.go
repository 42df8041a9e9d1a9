package versions_test

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestRestoreCanKeepAReplicatedDeleteMarker(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	saved := w.backup()
	w.remove(0)

	marker, _ := newVersion(true, "")
	marker.Marker, marker.Size, marker.Serial = true, 0, saved[0].Serial+1
	marker.Given.Serial = marker.Serial
	w.receive(sent{head: marker})

	rules := restoreRules(true, false)
	rules.KeepReplicated = true
	w.wantResults(w.restore(rules, saved...), versions.Superseded)
	if all := w.all(); len(all) != 2 || !all[0].head.Marker {
		t.Errorf("got %v, want the marker above the restored version", describe(all))
	}
	w.wantResults(w.restore(restoreRules(true, false), saved...), versions.Written)
}

func TestDeletedContentAwaitsTidy(t *testing.T) {
	ctx, w := t.Context(), newWorld(t)
	w.put(true, false)
	saved := w.backup()[0]
	w.put(true, false)
	want := func(when string, awaits bool) {
		t.Helper()
		if got := require.Value(w.s.AwaitsTidy(ctx, w.at, saved.Version))(t); got != awaits {
			t.Errorf("%s: got %v, want %v", when, got, awaits)
		}
	}
	want("before the deletion", false)

	deletion := require.Value(w.s.Update(ctx, w.at, func(c *versions.Change) error {
		_, err := c.Remove(saved.Name(), false)
		return err
	}))(t)
	if m := require.Value(w.s.Match(ctx, w.at, &saved, true))(t); m.Found != nil || !m.Written {
		t.Errorf("got %+v, want an absent version of a written object", m)
	}
	want("after its commit", true)
	require.NoError(t, w.s.Tidy(ctx, deletion))
	want("after its cleanup", false)
}
