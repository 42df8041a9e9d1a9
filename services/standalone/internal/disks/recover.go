package disks

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// dropGivenUp removes the offline disks that a rebuild has given up. The next layout would
// otherwise include them again.
func (s *Set) dropGivenUp() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range slices.Clone(s.m.Disks) {
		if d.online() || s.m.count((*disk).online) == 0 {
			continue
		}

		givenUp := slices.DeleteFunc(d.nodes(), func(n object.NodeID) bool { return !s.runtime.Admin.GivenUp(n) })
		if len(givenUp) > 0 {
			s.m.GivenUp = append(s.m.GivenUp, givenUp...)
			s.drop(d)
			s.m.assignMeta()
		}
	}
}

func (s *Set) offlinePaths() (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range s.m.Disks {
		if !d.online() {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// RestoreDataDir fills a lost data directory from the newest intact copy on some disks, and returns that
// disk. A server does this on its own unless most disks are missing, which may have newer keys.
func RestoreDataDir(dir string, paths []string) (source string, err error) {
	all := inspect(slices.Concat([]string{dir}, paths)...)
	store, err := storeOf(all)
	if err != nil {
		return "", err
	}
	if all[0].used && all[0].manifest == nil {
		return "", fmt.Errorf("%s has the files of another server: name an empty directory with --data", dir)
	}
	s := &Set{Dir: dir, m: manifest{Store: store}}
	if err := cmp.Or(CheckDataDir(dir), s.checkNotSplit(all)); err != nil {
		return "", err
	}

	from, corrupt := newestIntact(all, store)
	if from == nil {
		return "", cmp.Or(corrupt, errors.New("none of the paths is a disk of a store"))
	}
	if err := cmp.Or(os.MkdirAll(dir, 0o700), s.restoreFiles(from.path)); err != nil {
		return "", err
	}
	s.m = *from.manifest
	_, err = s.save()
	return from.path, err
}
