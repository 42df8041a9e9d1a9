package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A data directory may be on a separate disk. If that disk is not mounted, the path shows an empty
// directory or the older content beneath the mount point. A node on such a path would start a new
// store, or resume an outdated store.
//
// To detect a missing disk, each start writes a mount record outside the data directory, at
// DIR/hangar/mounts/PATH. DIR is XDG_STATE_HOME or its default. The mount record has two lines: the
// mount point, which is empty for the root file system, and the device number.

// Mounted returns an error if the directory at path was last used on a mounted disk that is now
// missing. The disk counts as missing if nothing is mounted at the recorded mount point. The disk
// also counts as missing if another device is mounted there and the directory is unused. The
// parameter `content` names a file that only a used directory has. Errors: Precondition.
func Mounted(path, content string) error { return mounted(path, content, deviceOf) }

func mounted(path, content string, device func(string) (uint64, bool)) error {
	record, path := mountRecordPath(path)
	if record == "" {
		return nil
	}

	text, err := os.ReadFile(record)
	if err != nil {
		return nil //nolint:nilerr // there is no record, as at the first start
	}

	at, number, _ := strings.Cut(strings.TrimSuffix(string(text), "\n"), "\n")
	now := findMount(path, device)
	_, missing := os.Stat(filepath.Join(path, content))
	same := number == strconv.FormatUint(now.device, 10)
	if at == "" || same || missing == nil && now.mounted && now.at == at { // device numbers may change at a reboot
		return nil
	}
	return fault.New(fault.Precondition, "%s was on a disk that was mounted at %s, and that disk is not there: mount it and start again. To continue without it, run: rm %s",
		path, at, record)
}

// Emptied returns an error if the given folder exists but is empty, although a mount record shows
// that the given path inside the folder has held a store. A mount point is empty in this way when
// its disk is not mounted. To start from scratch, an operator removes the folder itself. Errors:
// Precondition.
func Emptied(folder, path string) error {
	left, err := os.ReadDir(folder)
	if err != nil || len(left) > 0 {
		return nil //nolint:nilerr // the folder is missing or in use, or opening it reports the error
	}
	record, _ := mountRecordPath(path)
	if _, err := os.Stat(record); err != nil {
		return nil //nolint:nilerr // there is no record, as at the first start
	}
	return fault.New(fault.Precondition, "there was a store in %s, and now the directory is empty: is its disk not mounted? If this was one of several machines and was wiped, follow hangar status on another one. To create a new store there, run: rm %s", folder, shell.Path(record))
}

// mountInfo describes the file system that a path is on.
type mountInfo struct {
	at      string // the mount point
	device  uint64
	mounted bool // false for the root file system
}

func (p mountInfo) text() string {
	if !p.mounted {
		p.at = ""
	}
	return fmt.Sprintf("%s\n%d\n", p.at, p.device)
}

// recordMount records the mount point and the device that path is on. Errors are ignored, because
// they are no reason to fail a start.
func recordMount(path string) { _ = writeMountRecord(path, deviceOf) }

func writeMountRecord(path string, device func(string) (uint64, bool)) error {
	record, path := mountRecordPath(path)
	now := findMount(path, device)
	if record == "" || now.mounted && Within(os.TempDir(), now.at) { // a disk mounted at or above the temporary directory needs no record
		return nil
	}
	if old, err := os.ReadFile(record); err == nil && string(old) == now.text() {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(record), 0o700); err != nil {
		return err
	}
	pruneTempRecords(filepath.Dir(record))
	return atomicfile.Write(record, []byte(now.text()))
}

// pruneTempRecords removes the mount records of temporary directories that no longer exist.
func pruneTempRecords(dir string) {
	all, _ := os.ReadDir(dir) // after an error there is nothing to prune
	for _, n := range all {
		path, err := url.PathUnescape(n.Name())
		if err != nil || !Within(path, os.TempDir()) {
			continue
		}
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(filepath.Join(dir, n.Name())) // the next start tries again
		}
	}
}

// mountRecordPath returns the path of the mount record for a directory, and the directory's
// absolute path. The first result is empty if no state directory exists outside the given
// directory.
func mountRecordPath(path string) (record, resolved string) {
	resolved, err := filepath.Abs(path)
	if err != nil {
		return "", path
	}
	home := StateHome()
	if !filepath.IsAbs(home) || Within(home, resolved) {
		return "", resolved
	}
	drive := filepath.VolumeName(resolved) // the drive's colon is not valid in a file name on Windows
	name := url.QueryEscape(drive) + url.PathEscape(resolved[len(drive):])
	return filepath.Join(home, "hangar", "mounts", name), resolved
}

// StateHome returns XDG_STATE_HOME or its default, or "" if the user has no home directory.
func StateHome() string {
	home := os.Getenv("XDG_STATE_HOME")
	if user, err := os.UserHomeDir(); home == "" && err == nil {
		home = filepath.Join(user, ".local", "state")
	}
	return home
}

// ForgetMount removes the mount record of a directory whose disk was identified in another way.
func ForgetMount(path string) error {
	if record, _ := mountRecordPath(path); Mounted(path, idFile) != nil {
		return os.Remove(record)
	}
	return nil
}

// Within reports whether path is dir or lies below it. Symbolic links are not resolved.
func Within(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// findMount returns the file system that path is on. If path does not exist, the nearest existing
// parent is used.
func findMount(path string, device func(string) (uint64, bool)) (p mountInfo) {
	var there bool
	for p.device, there = device(path); !there && path != filepath.Dir(path); p.device, there = device(path) {
		path = filepath.Dir(path)
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if above, _ := device(filepath.Dir(path)); above != p.device {
			p.mounted = true
			break
		}
	}
	p.at = path
	return p
}

// deviceOf returns the device number of the file system that path is on. The second result is false
// if path does not exist.
func deviceOf(path string) (device uint64, there bool) {
	info, err := osfile.Stat(path)
	return info.Device, !errors.Is(err, fs.ErrNotExist)
}
