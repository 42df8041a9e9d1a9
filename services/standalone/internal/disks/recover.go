package disks

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// dropGivenUp removes the offline disks that hangar layout recover has given up. The next layout would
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
