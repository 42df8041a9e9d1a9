package disks

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	shared "hangar.example/hangar.git/shared/disk/datadir"
)

// namesDir reports whether the operator has named a data directory outside the disks.
func (o *Options) namesDir() bool {
	return o.Dir != "" && !slices.ContainsFunc(o.Paths, func(path string) bool { return shared.Within(o.Dir, path) })
}

// stateParents lists the places for a data directory that the server chooses, best first.
func stateParents() []string {
	parents := []string{shared.StateHome(), os.TempDir()}
	if runtime.GOOS == "linux" {
		parents = append(parents, "/dev/shm")
	}
	return slices.DeleteFunc(parents, func(dir string) bool { return dir == "" })
}

// stateName depends on the paths too, so that a clone of the disks gets a data directory of its own.
func stateName(store string, paths []string) string {
	return fmt.Sprintf("hangar-%.8x", sha256.Sum256([]byte(store+strings.Join(slices.Sorted(slices.Values(paths)), "\x00"))))
}

func isOwnDir(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() {
		return false
	}
	owner, _, known := osfile.Owner(info)
	return !known || owner == os.Geteuid()
}

// rememberedStore returns the store that last ran with the same paths, if one of its disks is still
// there, and otherwise "". After replacements, the settings may name no disk that works.
func (o *Options) rememberedStore() string {
	for _, parent := range stateParents() {
		for _, name := range matching(parent, "hangar-"+strings.Repeat("[0-9a-f]", 16)) {
			dir := filepath.Join(parent, name)
			if !isOwnDir(dir) {
				continue
			}

			m := readManifest(dir)
			if m == nil || m.Format != format || name != stateName(m.Store, o.Paths) {
				continue
			}
			if m.find(func(d *disk) bool { return o.inspect(d.Path)[0].marker == marker{m.Store, d.ID} }) != nil {
				return m.Store
			}
		}
	}
	return ""
}
