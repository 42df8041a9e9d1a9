package disks

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/shell"
)

// A store is split if two groups of its disks have each continued without the other. Both sides may
// have acknowledged writes and revoked keys, so neither is newer, and the operator has to choose.

// splitFrom reports whether two manifests describe different sides of a split store. Retired only grows
// at its end, so the list of an older manifest is a prefix of the list of each successor.
func (m *manifest) splitFrom(other *manifest) bool {
	if other == nil || other.Store != m.Store {
		return false
	}

	shared := m.find(func(d *disk) bool { return other.lists(d.ID) })
	return shared == nil && !m.follows(other) && !other.follows(m)
}

// follows reports whether m is a successor of another manifest, or equal to it.
func (m *manifest) follows(other *manifest) bool {
	return other != nil && len(other.Retired) <= len(m.Retired) && slices.Equal(m.Retired[:len(other.Retired)], other.Retired)
}

// gaveUp reports whether m has given up a disk that another manifest lists.
func (m *manifest) gaveUp(other *manifest) bool {
	return other != nil && other.find(func(d *disk) bool { return slices.Contains(m.GivenUp, d.Blocks) }) != nil
}

// errRanElsewhere keeps a disk offline if its manifest has given up this server's disks.
var errRanElsewhere = errors.New("the disk has run without this server's disks, and may have the only copy of objects")

func (m *manifest) lists(id string) bool {
	return m.find(func(d *disk) bool { return d.ID == id }) != nil
}

// checkNotSplit refuses to start on directories of both sides. The first is the data directory.
func (s *Set) checkNotSplit(all []directory) error {
	home := all[0].manifest
	all = byAge(all, s.m.Store)
	for i, a := range all {
		for _, b := range all[:i] {
			// A recovery that the data directory has not seen took place elsewhere, perhaps while this server ran.
			elsewhere := a.manifest == home && b.manifest.gaveUp(home) && home.pathsIn(all, b.manifest) != ""
			if !elsewhere && !a.manifest.splitFrom(b.manifest) {
				continue
			}

			ours, theirs := a.manifest, b.manifest
			if ours.splitFrom(home) {
				ours, theirs = theirs, ours
			}
			return s.splitError(ours.pathsIn(all, theirs), theirs.pathsIn(all, new(manifest)))
		}
	}
	return nil
}

// pathsIn returns the manifest's disks among the directories, as a value for --disks. It omits the
// disks of another manifest.
func (m *manifest) pathsIn(all []directory, except *manifest) string {
	var paths []string
	for _, dir := range all {
		if m.lists(dir.marker.Disk) && !except.lists(dir.marker.Disk) {
			paths = append(paths, dir.path)
		}
	}
	return strings.Join(paths, ",")
}

func (s *Set) splitError(one, other string) error {
	if one == "" || other == "" {
		return fmt.Errorf("the store is split: the data directory %s last ran with disks that have continued without %s, and each side may have objects that the other lacks. "+
			"Mount those disks instead, or start this side with an empty directory as --data. Then merge the other side with: hangar recover PATH", s.Dir, one+other)
	}
	return fmt.Errorf("the store is split: %s and %s have each run without the other, so each may have objects that the other lacks. Nothing was changed. "+
		"Start with the side whose keys and settings are to stay, such as --disks %s, and then run: hangar recover %s",
		one, other, shell.Path(one), strings.Join(quoteEach(other), " "))
}

func quoteEach(list string) (paths []string) {
	for path := range strings.SplitSeq(list, ",") {
		paths = append(paths, shell.Path(path))
	}
	return paths
}
