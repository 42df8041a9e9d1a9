package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ownerFile names the file that identifies the cluster and the node of the data. The file is stored
// with the data, so that both are copied and moved together.
const ownerFile = "owner"

// Owner identifies the cluster and the node that the data in a folder belongs to. The owner file
// has two lines: the cluster id and the node id.
type Owner struct {
	Cluster string
	Node    object.NodeID
}

// ReadOwner returns the cluster and the node that the data in a folder belongs to. The second
// result is false if the folder has no owner file, as in older releases. Errors: Denied, Corrupt.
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

// WriteOwner durably records the cluster and the node that the data in a folder belongs to, and
// creates the folder if necessary. Errors: Denied.
func WriteOwner(folder string, o Owner) error {
	err := os.MkdirAll(folder, 0o700)
	if err == nil {
		err = atomicfile.Write(filepath.Join(folder, ownerFile), []byte(fmt.Sprintf("%s\n%s\n", o.Cluster, o.Node)))
	}
	return fault.Wrap(fault.Denied, err, "cannot write in %s", folder)
}

// Holds reports whether any of the named subdirectories of path contains data. An unreadable
// subdirectory counts as containing data.
func Holds(path string, names ...string) bool {
	for _, name := range names {
		entries, err := os.ReadDir(filepath.Join(path, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true
		}
		for _, e := range entries {
			if !strings.HasPrefix(e.Name(), ".") { // hidden files are temporary files left by a crash
				return true
			}
		}
	}
	return false
}
