package upgrade

import (
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// destinationsOf12 is a store of release 1.2, which watched a backup destination from its second use on.
const destinationsOf12 = release12 + "-destinations"

func makeDestinations(t *testing.T) {
	server := startRelease(t, hangarOf(t, release12), t.TempDir())
	dir := t.TempDir()
	server.Hangar("backup", filepath.Join(dir, "twice"), "--new")
	server.Hangar("backup", filepath.Join(dir, "twice"))
	server.Hangar("backup", filepath.Join(dir, "once"), "--new")
	server.Stop()
	packFixture(t, destinationsOf12, server.Dir)
}

func TestWatchedDestinationsStayWatched(t *testing.T) {
	t.Parallel()
	server := harness.StartOn(t, unpackFixture(t, destinationsOf12))
	var status adminv2.BackupStatus
	server.AdminCall(http.MethodGet, "/v2/GetBackupStatus", nil, &status)

	var watched []string
	for _, d := range status.Destinations {
		if !d.Deadline.IsZero() {
			watched = append(watched, path.Base(d.Location))
		}
	}
	if want := []string{"twice"}; !slices.Equal(watched, want) {
		t.Errorf("destinations with a deadline: got %v, want %v", watched, want)
	}
}
