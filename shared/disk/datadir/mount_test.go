package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
)

// disks returns a fake deviceOf with the given mount points. Paths below /none exist only on a
// mounted disk.
func disks(mounts ...string) func(string) (uint64, bool) {
	return func(path string) (device uint64, there bool) {
		for i, m := range mounts {
			if Within(path, m) {
				device = uint64(i + 1)
			}
		}
		return device, device > 0 || !Within(path, "/none")
	}
}

// TestMounted checks that a start is refused if the directory's disk is not mounted, and allowed in
// all other cases.
func TestMounted(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix mount points")
	}

	homes := t.TempDir()
	for i, c := range []struct {
		what        string
		before, now []string
		path        string
		refused     bool
	}{
		{what: "no disk of its own", path: "/srv/data"},
		{what: "as before", before: []string{"/mnt/a"}, now: []string{"/mnt/a"}, path: "/mnt/a/data"},
		{what: "the disk is away", before: []string{"/mnt/a"}, path: "/mnt/a/data", refused: true},
		{what: "the disk is the directory, and away", before: []string{"/mnt/a"}, path: "/mnt/a", refused: true},
		{what: "another disk is there", before: []string{"/mnt/a"}, now: []string{"/mnt", "/mnt/a"}, path: "/mnt/a/data", refused: true},
		{what: "the same disk, mounted elsewhere", before: []string{"/mnt/a"}, now: []string{"/mnt/a/data"}, path: "/mnt/a/data"},
		{what: "one disk of two is away", before: []string{"/mnt", "/mnt/a"}, now: []string{"/mnt"}, path: "/mnt/a/data", refused: true},
		{what: "a disk since the last start", now: []string{"/mnt/a"}, path: "/mnt/a/data"},
		{what: "the disk for temporary files", before: []string{os.TempDir()}, path: filepath.Join(os.TempDir(), "data")},
		{what: "its folder is gone with the disk", before: []string{"/none/a"}, path: "/none/a/data", refused: true},
	} {
		t.Setenv("XDG_STATE_HOME", filepath.Join(homes, strconv.Itoa(i)))
		if err := writeMountRecord(c.path, disks(c.before...)); err != nil {
			t.Fatal(err)
		}

		err := mounted(c.path, idFile, disks(c.now...))
		if fault.Is(err, fault.Precondition) != c.refused || !c.refused && err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if !c.refused || err == nil {
			continue
		}

		_, note, _ := strings.Cut(err.Error(), "run: rm ")
		if err := os.Remove(strings.Trim(note, "'")); err != nil {
			t.Errorf("%s: what it says to type: %v", c.what, err)
		}
		if err := mounted(c.path, idFile, disks(c.now...)); err != nil {
			t.Errorf("%s, after that: %v", c.what, err)
		}
	}
}

// TestNoMountRecordInsideTheDataDirectory checks that no mount record is kept if the record would be inside the data
// directory itself.
func TestNoMountRecordInsideTheDataDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	if note, _ := mountRecordPath(dir); note != "" {
		t.Errorf("%s is on the disk that it should remember", note)
	}
}

// TestEmptiedDirectory checks that an empty folder that once held a store is refused, until the operator
// removes either the mount record or the folder.
func TestEmptiedDirectory(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	oneDisk := func(string) (uint64, bool) { return 1, true } // a mounted /tmp would get no mount record
	folder := filepath.Join(t.TempDir(), "store")
	rows := filepath.Join(folder, "meta")
	if err := os.MkdirAll(rows, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(rows), Emptied(folder, rows)); err != nil {
		t.Errorf("the first start: %v", err)
	}

	if err := errors.Join(os.Mkdir(rows, 0o700), writeMountRecord(rows, oneDisk), Emptied(folder, rows)); err != nil {
		t.Errorf("the second: %v", err)
	}
	if err := os.Remove(rows); err != nil {
		t.Fatal(err)
	}

	err := Emptied(folder, rows)
	if !fault.Is(err, fault.Precondition) {
		t.Fatalf("the folder is empty: %v", err)
	}

	_, note, _ := strings.Cut(err.Error(), "run: rm ")
	if err := errors.Join(os.Remove(strings.Trim(note, "'")), Emptied(folder, rows)); err != nil {
		t.Errorf("after what it says to type: %v", err)
	}
	if err := errors.Join(writeMountRecord(rows, oneDisk), os.Remove(folder), Emptied(folder, rows)); err != nil {
		t.Errorf("the folder was removed: %v", err)
	}
}
