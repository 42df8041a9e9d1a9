package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// TestRecoveryBesidePreviousRelease loses two of five machines when only the first has been upgraded. They
// have the only replicas of some objects, and return upgraded.
func TestRecoveryBesidePreviousRelease(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	current := harness.Bin(t, "hangar")
	first := newServer(t, hangarOf(t, previous))
	first.Launch([]string{"HANGAR_DEFAULT_BUCKET=" + harness.Bucket}, "server").AwaitReady()

	join := func(zone string) *harness.Server {
		s := newJoinedMachine(t).Server
		s.Binary = first.Binary
		s.Launch([]string{"HANGAR_ZONE=" + zone}, strings.Fields(first.Hangar("invite"))[1:3]...).AwaitReady()
		return s
	}
	old, stale := join("old"), join("stale")
	awaitOutput(t, first, "keys and layout", 3, "machine", "list")
	lost := []*harness.Server{join("lost1"), join("lost2")}
	first.Hangar("layout", "config", "--copies", "3")
	first.Hangar("layout", "apply", "--yes", "--wait")

	first.Stop()
	first.Binary = current
	first.Launch(nil, "server").AwaitReady()
	awaitOutput(t, first, "Any one machine may fail", 1, "status")

	var facts drills.Facts
	client := harness.SDK(old.S3)
	stale.Stop()
	for i := range 60 {
		require.NoError(t, facts.Put(t.Context(), client, fmt.Sprint(i), strings.Repeat(fmt.Sprint(i), 40_000)))
	}
	for _, s := range lost {
		s.Kill()
	}
	stale.Launch(nil, "server").AwaitReady()

	out, err := first.TryHangar("recover", "--yes")
	if err == nil || !strings.Contains(out, "writes may be missing") {
		t.Fatalf("hangar recover: got %v, want an open loss:\n%s", err, out)
	}
	require.NoError(t, facts.Put(t.Context(), client, "after", "the rebuild"))

	for _, s := range lost {
		s.Binary = current
		s.Launch(nil, "server").AwaitReady()
		awaitOutput(t, first, filepath.Join(s.Dir, "meta", "before-"), 1, "status")
	}
	t.Log(first.Hangar("recover", "--yes"))
	require.NoError(t, facts.Check(t.Context(), client))
}
