package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestCopiedStoreChangesNothingUntilPromoted starts a copy of a data directory, after its original was
// renamed.
func TestCopiedStoreChangesNothingUntilPromoted(t *testing.T) {
	t.Parallel()
	first, target, location := harness.Start(t), harness.Start(t), t.TempDir()
	if require.Value(osfile.Identity(first.Dir))(t) == "" {
		t.Skip("the file system does not tell a directory from its copy")
	}
	from, to := sideOn(t, first, "photos", withoutVersions), sideOn(t, target, "photos", withoutVersions)
	from.put("k", "real")
	w := from.replicate(to)
	from.awaitState("current")
	hangarOn(t, first, 0, "backup", location, "--new")
	first.Stop()

	renamed, copied := filepath.Join(t.TempDir(), "renamed"), filepath.Join(t.TempDir(), "copied")
	harness.Command(t, nil, "cp", "-a", first.Dir, copied)
	require.NoError(t, os.Rename(first.Dir, renamed))
	original := harness.StartOn(t, renamed)
	from.on(original).put("k", "after the renaming")
	from.on(original).agree(to, false, "after a renaming")
	original.Stop()

	writes := w.writes.Load()
	spare := harness.StartOn(t, copied)
	spare.Stop()
	spare.Restart()
	from = from.on(spare)
	from.put("k", "written in the copy")
	from.awaitState("standby")
	for _, text := range []string{spare.Output(), hangarOn(t, spare, 0, "status"), hangarOn(t, spare, 1, "backup", location)} {
		if !strings.Contains(text, "is a copy") {
			t.Errorf("want the reason for the standby, got:\n%s", text)
		}
	}
	if got := w.writes.Load() - writes; got != 0 {
		t.Fatalf("in standby, the target got %d writes", got)
	}

	hangarOn(t, spare, 0, "promote")
	from.agree(to, false, "after the promotion")
	spare.Stop()
	spare.Restart()
	hangarOn(t, spare, 0, "backup", location)
}
