package objects

import (
	"errors"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// slowCopy copies an object whose transfer reads manifest rows, and announces the ids at the first read.
func (w *world) slowCopy(t *testing.T, meanwhile func()) (versionID, sourceVersionID string, info Info, err error) {
	early := new(EarlyIDs)
	w.rows.spoil(func(_ string, key metaapi.RowKey) error {
		if key.Table != metaapi.Manifests {
			return nil
		}
		w.rows.spoil(nil)
		var ok bool
		versionID, sourceVersionID, ok = early.Announce(t.Context())
		meanwhile()
		return require.That(ok, "the copy announces no ids")
	})
	info, err = w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to"), Early: early})
	return versionID, sourceVersionID, info, err
}

func startCopyWorld(t *testing.T, mode *Versioning) (w *world, sourceVersionID string) {
	w = versioned(t, mode)
	id := w.create(t, "from")
	source := require.Value(w.finishUpload("from", id, w.part(t, "from", id, 1, []byte(large), "")))(t)
	return w, source.VersionID
}

func TestSlowCopyKeepsItsAnnouncedIDs(t *testing.T) {
	mode := Enabled
	w, source := startCopyWorld(t, &mode)
	w.pass(time.Hour)
	older := w.store(t, "to", "written by a clock that is ahead")
	w.pass(-time.Hour)

	versionID, sourceVersionID, info, err := w.slowCopy(t, func() { w.pass(time.Minute) })
	require.NoError(t, err)
	if versionID == "" || info.VersionID != versionID || sourceVersionID != source {
		t.Fatalf("announced %q from %q; want the committed %q from %q", versionID, sourceVersionID, info.VersionID, source)
	}
	for id, want := range map[string]string{"": large, versionID: large, older: "written by a clock that is ahead"} {
		if got := w.contentOf(t, Location{Bucket: w.bucket, Key: "to", VersionID: id}); got != want {
			t.Errorf("version %q: got %q, want %q", id, got, want)
		}
	}
}

func TestSlowCopyFailsIfItsAnnouncedIDIsOutdated(t *testing.T) {
	for name, change := range map[string]func(*world, *Versioning){
		"a newer version": func(w *world, _ *Versioning) {
			w.pass(time.Second)
			w.store(t, "to", "kept")
		},
		"suspended versioning": func(_ *world, mode *Versioning) { *mode = Suspended },
	} {
		mode := Enabled
		w, _ := startCopyWorld(t, &mode)
		w.store(t, "to", "kept")

		_, _, _, err := w.slowCopy(t, func() { change(w, &mode) })
		if got := w.contentOf(t, w.at("to")); !fault.Is(err, fault.Unavailable) || got != "kept" {
			t.Errorf("%s: got %v and the content %q, want Unavailable and no change", name, err, got)
		}
	}
}

func TestCommittingCopyAnnouncesNoIDs(t *testing.T) {
	mode := Enabled
	w, _ := startCopyWorld(t, &mode)
	early := new(EarlyIDs)
	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		if op != "update" || key.Table != metaapi.Objects {
			return nil
		}
		if _, _, ok := early.Announce(t.Context()); ok {
			return errors.New("ids were announced during the commit")
		}
		return nil
	})
	require.Value(w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to"), Early: early}))(t)
}
