package disks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// A store is split if two groups of its disks have each continued without the other. Both sides may
// have acknowledged writes and revoked keys, so neither is newer, and the operator has to choose.

// splitFrom reports whether two manifests describe different sides of a split store. Retired only grows
// at its end, so the list of an older manifest is a prefix of the list of each successor.
func (m *manifest) splitFrom(other *manifest) bool {
	if other == nil || other.Store != m.Store {
		return false
	}

	common := min(len(m.Retired), len(other.Retired))
	shared := m.find(func(d *disk) bool { return other.lists(d.ID) })
	return shared == nil && !slices.Equal(m.Retired[:common], other.Retired[:common])
}

func (m *manifest) lists(id string) bool {
	return m.find(func(d *disk) bool { return d.ID == id }) != nil
}

// checkNotSplit refuses to start on directories of both sides.
func (s *Set) checkNotSplit(all []directory) error {
	all = byAge(all, s.m.Store)
	for i, a := range all {
		for _, b := range all[:i] {
			if a.manifest.splitFrom(b.manifest) {
				return s.splitError(a.manifest.pathsIn(all), b.manifest.pathsIn(all))
			}
		}
	}
	return nil
}

// pathsIn returns the manifest's disks among the directories, as a value for --disks.
func (m *manifest) pathsIn(all []directory) string {
	var paths []string
	for _, dir := range all {
		if m.lists(dir.marker.Disk) {
			paths = append(paths, dir.path)
		}
	}
	return strings.Join(paths, ",")
}

func (s *Set) splitError(one, other string) error {
	const manual = `See "A split mirror" in docs/operations/several-disks.md`
	if one == "" || other == "" {
		return fmt.Errorf("the store is split: the data directory %s last ran with disks that have continued without %s, and each side may have objects that the other lacks. "+
			"Mount those disks instead, or start this side with an empty directory as --data. %s", s.Dir, one+other, manual)
	}
	return fmt.Errorf("the store is split: %s and %s have each run without the other, so each may have objects that the other lacks. Nothing was changed. "+
		"To merge them, start one side alone (hangar server --data EMPTY-DIR --disks %s), run hangar backup, then start the other side alone and run hangar restore. %s",
		one, other, shell.Path(one), manual)
}

// splitCheckInterval is the time between two reads of a watched path.
const splitCheckInterval = 5 * time.Second

const watchPath subprocess.Method[string, *manifest] = "read manifest"

// watchedPath is a path at which the other side may appear. Set.mu guards it.
type watchedPath struct {
	manifest *manifest
	read     time.Time
	reading  bool
}

// watchOtherSide reads the manifests at listed and former paths that are not in use. It does not wait,
// because a removed disk may hang.
func (s *Set) watchOtherSide() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, path := range slices.Concat(s.o.Paths, s.m.Removed) {
		if s.m.at(path) != nil {
			delete(s.watched, path)
			continue
		}
		if s.watched[path] == nil {
			s.watched[path] = new(watchedPath)
		}

		if w := s.watched[path]; !w.reading && time.Since(w.read) >= splitCheckInterval {
			w.reading = true
			if s.watcher == nil || s.watcher.Context().Err() != nil {
				s.watcher = s.o.spawn("(unused paths)", s.log)
			}
			go s.readWatched(s.watcher, path, w)
		}
	}
}

func (s *Set) readWatched(p *subprocess.Process, path string, w *watchedPath) {
	m, _ := watchPath.Call(p.Context(), p, path) // if the process has ended, the next read starts another

	s.mu.Lock()
	defer s.mu.Unlock()
	*w = watchedPath{manifest: m, read: time.Now()}
}

// SplitWarnings names the mounted disks of the other side of a split store.
func (s *Set) SplitWarnings() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, path := range slices.Sorted(maps.Keys(s.watched)) {
		if s.m.splitFrom(s.watched[path].manifest) {
			all = append(all, fmt.Sprintf("the store is split: %s has run without this server's disks, and may have the only copy of objects", path))
		}
	}
	return all
}

// releaseOtherSide refuses a new disk that belongs to the other side of a split store. With giveUp, it
// moves that side to a subdirectory, which can still be started as a disk.
func releaseOtherSide(dir directory, giveUp bool) error {
	if !giveUp {
		return fmt.Errorf("%s has run without this server's disks, and may have the only copy of objects. "+
			`Copy them first: see "A split mirror" in docs/operations/several-disks.md. Then run: hangar disk add --give-up %s`, dir.path, shell.Path(dir.path))
	}

	// The manifest goes last, so that an interrupted move is recognized again.
	names := slices.Concat(catalog.StorageServices, matching(dir.path, serverFiles...), []string{markerFile, manifestFile})
	for i, name := range names {
		names[i], _, _ = strings.Cut(name, "/")
	}
	return moveInto(dir.path, "split-", names)
}
