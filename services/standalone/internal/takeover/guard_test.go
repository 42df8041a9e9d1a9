package takeover

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

func touch(t *testing.T, path ...string) {
	t.Helper()
	file := filepath.Join(path...)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestUnmountedDriveGetsNoData(t *testing.T) {
	drives := []string{t.TempDir(), t.TempDir()}
	touch(t, drives[1], system, "format.json")
	if _, _, err := new(Settings).Mounted(drives); err == nil || !strings.Contains(err.Error(), drives[0]) {
		t.Errorf("without partial: %v", err)
	}

	usable, absent, err := (&Settings{Takeover: []string{optionPartial}}).Mounted(drives)
	if err != nil || !slices.Equal(usable, drives[1:]) {
		t.Fatalf("with partial: %q, %v", usable, err)
	}

	store := filepath.Join(drives[1], datadir.InVolume)
	touch(t, store, datadir.AccessFile)
	s := state{Format: stateFormat, Phase: phaseRemoved, Absent: absent}
	if err := errors.Join(s.write(store), os.RemoveAll(filepath.Join(drives[1], system))); err != nil {
		t.Fatal(err)
	}
	if usable, _, err = new(Settings).Mounted(drives); err != nil || !slices.Equal(usable, drives[1:]) {
		t.Errorf("after the cleanup: %q, %v", usable, err)
	}
}

func TestSecondStoreOnVolumeIsRefused(t *testing.T) {
	for _, file := range []string{".minio.sys/format.json", ".hangar/credentials.json", ".hangar-blocks/x"} {
		dir := t.TempDir()
		touch(t, dir, file)
		if CheckDataDir(dir) == nil {
			t.Errorf("a new store is allowed beside %s", file)
		}
		touch(t, dir, datadir.AccessFile)
		if _, err := IsPlainStore(dir); CheckDataDir(dir) != nil || (err != nil) != strings.HasPrefix(file, ".hangar/") {
			t.Errorf("an existing store beside %s: %v, %v", file, CheckDataDir(dir), err)
		}
	}
}
