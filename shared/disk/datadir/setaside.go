package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// beforePrefix, followed by a node id, names the subdirectory that holds that node's data after
// SetAside.
const beforePrefix = "before-"

// SetAside frees a data directory for a new node. The named files and the node's id file move into
// a subdirectory, and the subdirectory's path is returned. The id file moves last, so a crash
// during the move leaves the old node with some files missing, never a new node with old data.
// Errors: Denied.
func SetAside(path string, node object.NodeID, names ...string) (to string, err error) {
	to = filepath.Join(path, beforePrefix+node.String())
	err = os.MkdirAll(to, 0o700)
	for _, name := range append(names, idFile) {
		if err == nil {
			err = os.Rename(filepath.Join(path, name), filepath.Join(to, name))
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	if err == nil {
		err = errors.Join(atomicfile.Sync(to), atomicfile.Sync(path))
	}
	return to, fault.Wrap(fault.Denied, err, "set the data of node %s aside", node)
}

// Before lists the earlier nodes for which SetAside has kept data in a directory. Errors: Denied.
func Before(path string) (nodes []object.NodeID, err error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "data directory")
	}
	for _, e := range entries {
		if id, found := strings.CutPrefix(e.Name(), beforePrefix); found {
			if node, err := object.ParseNodeID(id); err == nil {
				nodes = append(nodes, node)
			}
		}
	}
	return nodes, nil
}
