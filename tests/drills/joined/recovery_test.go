package joined

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// The disasters in this file need an operator, who follows hangar status or
// docs/reference/recovery.md.

// TestDiskIsReplaced: a machine starts without one of its storage folders.
func TestDiskIsReplaced(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"meta", "blocks"} {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			harness.Long(t)
			s := newStore(t, "attic", "parents", "office")
			attic, parents := s.machines[0], s.machines[1]
			s.write(parents)
			s.lose(parents, folder)
			s.verify("the folder is missing")
			status := attic.says("If the disk is lost, run: hangar recover")
			if strings.Contains(status, "Any one machine may fail") {
				t.Errorf("hangar status:\n%s", status)
			}

			attic.Hangar("recover", "--yes")
			s.awaitHealthy()
			attic.says("Any one machine may fail")
			attic.powerOff()
			s.write(parents)
			s.verify("the new disk is filled", parents)
		})
	}
}

// TestFolderOfAnotherStore: a machine refuses to start on the wrong disk, and leaves it unchanged.
func TestFolderOfAnotherStore(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, other := newStore(t, "attic", "parents", "office"), newStore(t, "stranger")
	m, stranger := s.machines[1], other.machines[0]
	m.Stop()
	stranger.Stop()

	swap := func(folder string) {
		a := filepath.Join(m.Dir, folder)
		b := filepath.Join(stranger.Dir, folder)
		aside := filepath.Join(t.TempDir(), folder)
		require.NoError(t, errors.Join(os.Rename(a, aside), os.Rename(b, a), os.Rename(aside, b)))
	}

	for _, folder := range []string{"meta", "blocks"} {
		swap(folder)
		m.launch("server")
		m.awaitRefusal("holds the data of another store")
		swap(folder)
	}

	m.start()
	s.verify("the right disk is back")
	m.says("Any one machine may fail")
	stranger.start()
	other.verify("its folders were in another store")
}

// TestTwoOldSnapshots restores two of three machines from snapshots taken at different times.
// Neither machine serves until the operator accepts the metadata of the newer snapshot. The machine
// with the newer snapshot then refills the other machine.
func TestTwoOldSnapshots(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic", "parents", "office")
	older, newer := s.machines[0], s.machines[1]
	snapshots := map[*machine]string{older: s.outdatedSnapshot(older)}
	snapshots[newer] = s.outdatedSnapshot(newer)
	older.Stop()
	newer.Stop()
	for m, snapshot := range snapshots {
		m.restore(snapshot, ".")
		m.launch("server")
	}
	for m := range snapshots {
		m.awaitRefusal("docs/reference/recovery.md")
	}
	require.NoError(t, os.WriteFile(filepath.Join(newer.Dir, "meta", "rows", "age"), []byte("restored\n"), 0o600))
	newer.start()
	older.start()
	s.awaitHealthy()

	// The last deletion came after the accepted snapshot, so the deleted object may have reappeared.
	s.put(newer, s.lastDeleted(), "again")
	s.verify("the owner has chosen")
}

// TestTwoOfThreeAreLost recovers the control state on the surviving machine, and moves its data to
// a new store with backup and restore.
func TestTwoOfThreeAreLost(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic", "parents", "office")
	survivor := s.machines[2]
	s.write(survivor)
	s.awaitExport(survivor)
	s.machines[0].powerOff()
	s.machines[1].powerOff()
	survivor.says("run: hangar recover")
	survivor.Stop()
	survivor.Hangar("control", "restore", "--force", "--yes")
	survivor.start()
	survivor.Hangar("layout", "rescue", "--yes")
	s.verify("the rescue", survivor)
	if status := survivor.Hangar("status"); strings.Contains(status, "hangar invite") || strings.Contains(status, "--lost") {
		t.Errorf("hangar status advises what cannot work:\n%s", status)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	survivor.Hangar("backup", backup, "--new")

	fresh := s.newMachine("cellar")
	fresh.start()
	fresh.Hangar("restore", backup)
	fresh.s3("the restore", s.Check)

	survivor.refuses("the recovery is not complete", "recover", "--yes")
	if out, err := survivor.TryHangar("health", "--strict"); err == nil || !strings.Contains(out, "writes may be missing") {
		t.Errorf("strict health: got %v, want a failure because writes may be missing:\n%s", err, out)
	}
	survivor.Hangar("recover", "--yes", "--accept-loss")
	s.write(survivor)
	s.verify("the recovery in place", survivor)
}

// TestOnlyControlHostIsOld rolls back the control state on the first of two machines, which is the
// only host of the control state. The newest state must be recovered from the second machine's
// export.
func TestOnlyControlHostIsOld(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic", "parents")
	attic, parents := s.machines[0], s.machines[1]
	old := s.outdatedSnapshot(attic)
	s.awaitExport(parents)
	attic.Stop()
	drills.Remove(t, attic.Dir, "control.export*")
	attic.restore(old, "nats")
	attic.restore(old, "control.export")
	attic.start()
	s.verify("the control state was old", parents, attic)
	s.write(attic)
	s.verify("a further change")
}
