package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/shared/disk/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ownerFile lies among the data that a node keeps, as ageFile does: it goes where the data
// goes.
const ownerFile = "owner"

// Owner says who wrote the data in a folder, and for whom. Its file holds two lines: the
// cluster's id and the node's.
type Owner struct {
	Cluster string
	Node    object.NodeID
}

// ReadOwner reads whose the data in a folder is; found is false for data from before that
// was written down. Errors: Denied, Corrupt.
func ReadOwner(folder string) (o Owner, found bool, err error) {
	file := filepath.Join(folder, ownerFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return o, false, nil
	}
	if err != nil {
		return o, false, fault.Wrap(fault.Denied, err, "cannot read %s", file)
	}
	cluster, rest, _ := strings.Cut(string(text), "\n")
	node, err := object.ParseNodeID(strings.TrimSuffix(rest, "\n"))
	if err != nil || cluster == "" {
		return o, false, fault.New(fault.Corrupt, "%s does not name a cluster and a node", file)
	}
	return Owner{cluster, node}, true, nil
}

// WriteOwner says whose the data in a folder is, durably. The folder is made if there is
// none. Errors: Denied.
func WriteOwner(folder string, o Owner) error {
	err := os.MkdirAll(folder, 0o700)
	if err == nil {
		err = atomicfile.Write(filepath.Join(folder, ownerFile), []byte(fmt.Sprintf("%s\n%s\n", o.Cluster, o.Node)))
	}
	return fault.Wrap(fault.Denied, err, "cannot write in %s", folder)
}

// Holds reports whether any of the folders called names in a data directory holds
// something. One that cannot be read does.
func Holds(path string, names ...string) bool {
	for _, name := range names {
		entries, err := os.ReadDir(filepath.Join(path, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true
		}
		for _, e := range entries {
			if !strings.HasPrefix(e.Name(), ".") { // what a crash left of a file that was being written
				return true
			}
		}
	}
	return false
}
