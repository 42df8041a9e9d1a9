package salvage

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
)

// patterns match the directories of former nodes, below a disk, a data directory or a node's directory.
// A split directory is no source itself, but stands for its sources if it cannot be read.
var patterns = []string{
	"before-*", "before-*/meta", "before-*/blocks", "before-*/meta/before-*",
	"split-*", "split-*/meta", "split-*/blocks", "split-*/meta/before-*",
}

// find lists the sources below a directory. It omits the rows of other clusters, but not directories
// that it cannot search: opening them reports the cause.
func find(root, cluster string) (all []Info) {
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(root), pattern) // fails only for a malformed pattern
		for _, name := range names {
			dir := filepath.Join(root, name)
			rows := filepath.Join(dir, "rows")
			info := Info{Path: dir, State: readState(dir), HasRows: osfile.MayExist(rows), Split: strings.HasPrefix(name, "split-")}
			if !info.HasRows && !osfile.MayExist(filepath.Join(dir, segmentsDir)) {
				continue
			}

			// Without these two files, the source is still read, but proves nothing about a loss.
			if owner, found, err := datadir.ReadOwner(rows); err == nil && found {
				if owner.Cluster != cluster {
					continue
				}
				info.Node = owner.Node
			}
			if age, _, err := datadir.ReadAge(rows); err == nil {
				info.Age = nodeapi.Age(age)
			}
			all = append(all, info)
		}
	}
	return all
}
