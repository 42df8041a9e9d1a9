package disks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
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

// readErrors returns the errors of the directories that hang or fail.
func readErrors(all []directory) (err error) {
	for _, d := range all {
		if d.err != nil {
			err = errors.Join(err, fmt.Errorf("cannot read %s: %w", d.path, d.err))
		}
	}
	return err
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
