package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/disk/diskprobe"
)

// ClusterFile describes a cluster of separate processes that hangar dev runs; a
// directory without it is not one's.
const ClusterFile = "cluster.json"

// Use is what a data directory is for. Both keep AccessFile, each its own.
type Use uint8

// The uses of a data directory.
const (
	Server  Use = iota // of hangar server
	Cluster            // of hangar dev
)

// Lock makes sure that nobody else uses dir, and that it was not made for
// another use. The lock ends with the process, however it ends.
func Lock(dir string, use Use) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("data directory: %w: this process runs as user id %d, which must own %s", err, os.Getuid(), dir)
	}
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", diskprobe.Explain(dir, err))
	}
	err = osfile.TryLock(f)
	switch {
	case errors.Is(err, osfile.ErrLocked):
		err = fmt.Errorf("%s is in use by another hangar server or cluster: stop that first", dir)
	case err != nil:
		err = fmt.Errorf("cannot lock %s: the data directory needs a file system with file locks (docs/reference/file-systems.md): %w", dir, err)
	default:
		err = checkUse(dir, use)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func checkUse(dir string, use Use) error {
	node, err := osfile.Exists(dir, "node-id")
	if err != nil {
		return err
	}
	cluster, err := osfile.Exists(dir, ClusterFile)
	if err != nil {
		return err
	}
	access, err := osfile.Exists(dir, AccessFile)
	switch {
	case err != nil:
		return err
	case node && !cluster && !access:
		return fmt.Errorf("%s belongs to a node of a cluster: choose another directory", dir)
	case use == Server && cluster:
		return fmt.Errorf("%s belongs to a cluster of hangar dev: choose another directory", dir)
	case use == Cluster && access && !cluster:
		return fmt.Errorf("%s belongs to a hangar server: choose another directory", dir)
	}
	return nil
}
