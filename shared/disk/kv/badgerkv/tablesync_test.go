package badgerkv

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
)

// The linker leaves the variable syncManifest nil if a new version of Badger has renamed the hook.
func TestBadgerHasTheManifestHook(t *testing.T) {
	if syncManifest == nil {
		t.Fatal("Badger has no syncFunc any more: find another way to sync tables on Windows")
	}
}

func TestLogsAreFoundInADirectoryWithBrackets(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "[data]")
	s := store(t, dir)
	defer func() { _ = s.Close() }() // nothing was written
	want := []string{filepath.Join(dir, "00001.mem")}
	if got, err := filesWithSuffix(dir, memSuffix); err != nil || !slices.Equal(got, want) {
		t.Errorf("found %q, want %q: %v", got, want, err)
	}
}

func TestNewTablesAreSyncedOnce(t *testing.T) {
	dir := t.TempDir()
	var synced []string
	var failure error
	syncer := tableSyncer{sync: func(path string) error {
		if failure == nil && path != dir {
			synced = append(synced, filepath.Base(path))
		}
		return failure
	}}

	// These files stand in for Badger's manifest handle, of which tableSyncer uses only the directory
	// and the identity.
	var handles [2]*os.File
	for i := range handles {
		f, err := os.CreateTemp(dir, badger.ManifestFilename)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() }) // the file is empty
		handles[i] = f
	}

	for _, step := range []struct {
		name    string
		handle  *os.File
		tables  []badgerfile.ListedTable
		failure error
		want    []string
	}{
		{"first table", handles[0], []badgerfile.ListedTable{{ID: 1}}, nil, []string{"000001.sst"}},
		{"failed sync", handles[0], []badgerfile.ListedTable{{ID: 1}, {ID: 2}}, errors.New("I/O error"), nil},
		{"retry", handles[0], []badgerfile.ListedTable{{ID: 1}, {ID: 2}}, nil, []string{"000002.sst"}},
		{"compaction", handles[0], []badgerfile.ListedTable{{ID: 2}, {ID: 3}}, nil, []string{"000003.sst"}},
		{"reopened store", handles[1], []badgerfile.ListedTable{{ID: 3}}, nil, []string{"000003.sst"}},
	} {
		if err := badgerfile.WriteManifest(dir, step.tables); err != nil {
			t.Fatal(err)
		}
		synced, failure = nil, step.failure
		if err := syncer.syncManifest(step.handle); !errors.Is(err, step.failure) || !slices.Equal(synced, step.want) {
			t.Errorf("%s: synced %q, want %q: %v", step.name, synced, step.want, err)
		}
	}
}
