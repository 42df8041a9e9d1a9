package disks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/osfile"
	"hangar.example/hangar.git/shared/runtime/process"
)

// directory describes the content of a path.
type directory struct {
	path     string
	marker   marker
	manifest *manifest // nil if it is missing or unreadable
	// used is set if the path has any files of a server, and locked if that server is running.
	used, locked bool
	err          error
}

// contents is the part of a directory that readDirectory finds.
type contents struct {
	Marker       marker
	Manifest     *manifest
	Used, Locked bool
}

const inspectPath subprocess.Method[string, contents] = "inspect"

// inspect reads directories that are not on the disks, in this process.
func inspect(paths ...string) []directory { return new(Options).inspect(paths...) }

// inspect reads all paths at once, and writes nothing.
func (o *Options) inspect(paths ...string) []directory {
	p := o.spawn("(inspecting)", slog.Default)
	defer func() { _ = p.Stop(0) }() // it has only read

	ctx, cancel := context.WithTimeoutCause(context.Background(), hungAfter, errHung)
	defer cancel()

	all := make([]directory, len(paths))
	var reading sync.WaitGroup
	for i, path := range paths {
		reading.Go(func() {
			c, err := inspectPath.Call(ctx, p, path)
			all[i] = directory{path: path, marker: c.Marker, manifest: c.Manifest, used: c.Used, locked: c.Locked, err: err}
		})
	}
	reading.Wait()
	return all
}

func readDirectory(path string) (c contents, err error) {
	if err := readJSON(path, markerFile, &c.Marker); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	c.Manifest = readManifest(path) // if it is corrupt, the other disks have a copy
	_, err = recovery.Find(path)
	c.Used = err == nil
	if lock, err := os.OpenFile(filepath.Join(path, "lock"), os.O_RDWR, 0); err == nil {
		c.Locked = errors.Is(osfile.TryLock(lock), osfile.ErrLocked)
		lock.Close()
	}
	return c, nil
}

// Readable returns the paths that neither hang nor fail.
func Readable(paths []string) (readable []string) {
	o := Options{Isolated: len(paths) > 1}
	for _, d := range o.inspect(paths...) {
		if d.err == nil {
			readable = append(readable, d.path)
		}
	}
	return readable
}

// verify checks the directory's copy of the server's files.
func (d directory) verify() error {
	if _, err := control.ReadCopy(filepath.Join(d.path, process.ControlCopy)); err != nil && d.manifest.HasControl {
		return err
	}
	if _, err := datadir.ReadAccess(d.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// checkMounted refuses a new disk that looks like a bare mount point: an empty directory of the file
// system on which one of the other disks is mounted.
func checkMounted(path string, others []string) error {
	path, device := existingAncestor(path)
	if slices.ContainsFunc(others, func(other string) bool { return mountedOn(other, device) }) {
		return refuseEmpty(path)
	}
	return nil
}

// checkNotSystemDisk recognizes a bare mount point behind a container's bind mount: an empty directory
// on the file system of the data directory, which none of the other disks uses.
func checkNotSystemDisk(path, dataDir string, others []string) error {
	_, system := existingAncestor(dataDir)
	onSystem := func(dir string) bool {
		_, device := existingAncestor(dir)
		return device == system
	}
	if dataDir == "" || !onSystem(path) || slices.ContainsFunc(others, onSystem) {
		return nil
	}

	path, _ = existingAncestor(path)
	return refuseEmpty(path)
}

func refuseEmpty(path string) error {
	if entries, err := os.ReadDir(path); err != nil || len(entries) > 0 {
		return err
	}
	return fmt.Errorf("%s is an empty directory, and no disk is mounted there: mount it, and restart Hangar's container if it has one. To use the directory as it is, first run: touch %s", path, shell.Path(filepath.Join(path, "no-disk")))
}

func existingAncestor(path string) (ancestor string, device uint64) {
	for {
		if info, err := osfile.Stat(path); err == nil || path == filepath.Dir(path) {
			return path, info.Device
		}
		path = filepath.Dir(path)
	}
}

// mountedOn reports whether the file system of path is mounted on a directory of the given device.
func mountedOn(path string, device uint64) bool {
	path, own := existingAncestor(path)
	for path != filepath.Dir(path) {
		var above uint64
		if path, above = existingAncestor(filepath.Dir(path)); above != own {
			return above == device
		}
	}
	return false
}
