package disks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

const (
	// returnCheckInterval is the time between two periodic reads of a watched path.
	returnCheckInterval = 5 * time.Second
	// returnCheckWait is how long a warning waits for a new read, and how long that read stays new. It is
	// short, because a removed disk may hang.
	returnCheckWait = 100 * time.Millisecond
)

const watchPath subprocess.Method[string, *manifest] = "read manifest"

// watchedPath is a path at which a former disk may appear. Set.mu guards it.
type watchedPath struct {
	manifest *manifest
	read     time.Time
	// reading is closed when the running read ends. It is nil if none is running.
	reading chan struct{}
}

// watchUnusedPaths reads the manifests at listed and former paths that are not in use. It does not wait,
// because a removed disk may hang.
func (s *Set) watchUnusedPaths() {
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

		if s.watcher == nil || s.watcher.Context().Err() != nil {
			s.watcher = s.o.spawn("(unused paths)", s.log)
		}
	}
	s.startReads(returnCheckInterval)
}

// startReads reads the watched paths whose last read is older than maxAge. It returns a channel for each
// new read, which is closed at its end. The caller holds mu.
func (s *Set) startReads(maxAge time.Duration) (started []chan struct{}) {
	for path, w := range s.watched {
		if w.reading == nil && time.Since(w.read) >= maxAge && s.watcher.Context().Err() == nil {
			w.reading = make(chan struct{})
			started = append(started, w.reading)
			go s.readWatched(s.watcher, path, w)
		}
	}
	return started
}

func (s *Set) readWatched(p *subprocess.Process, path string, w *watchedPath) {
	m, _ := watchPath.Call(p.Context(), p, path) // if the process has ended, watchUnusedPaths starts another

	s.mu.Lock()
	defer s.mu.Unlock()
	close(w.reading)
	*w = watchedPath{manifest: m, read: time.Now()}
}

// refreshWatched reads the watched paths again, so that health does not pass by a read from before a mount.
func (s *Set) refreshWatched() {
	ctx, cancel := context.WithTimeout(context.Background(), returnCheckWait)
	defer cancel()

	for _, ended := range locked(s, func() []chan struct{} { return s.startReads(returnCheckWait) }) {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// SplitWarnings names the mounted, unused disks that have run elsewhere.
func (s *Set) SplitWarnings() []string {
	return s.warnOfReturned(s.m.splitFrom, "the store is split: %s has run without this server's disks, and may have the only copy of objects")
}

// ReturnWarnings names the mounted, unused disks from before a recovery.
func (s *Set) ReturnWarnings() []string {
	undrained := func(m *manifest) bool { return s.m.gaveUp(m) && m.count(func(d *disk) bool { return d.Leaving }) == 0 }
	return s.warnOfReturned(undrained, "%s has returned, and may have the only copy of objects")
}

func (s *Set) warnOfReturned(match func(*manifest) bool, format string) (all []string) {
	s.refreshWatched()
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, path := range slices.Sorted(maps.Keys(s.watched)) {
		if s.m.at(path) == nil && match(s.watched[path].manifest) {
			all = append(all, fmt.Sprintf(format, path))
		}
	}
	return all
}

// keepFormerData moves the nodes of a returned disk to a subdirectory, where a recovery reads them. A
// disk that has run elsewhere is refused unless acceptSplit is set.
func (s *Set) keepFormerData(dir directory, acceptSplit bool) error {
	split := locked(s, func() bool { return s.m.splitFrom(dir.manifest) || dir.manifest != nil && dir.manifest.gaveUp(&s.m) })
	if !split {
		outdated := locked(s, func() bool { return s.m.follows(dir.manifest) && !s.m.gaveUp(dir.manifest) })
		if outdated {
			return setAsideOutdated(dir.path, catalog.StorageServices...)
		}
		return setAside(dir.path, catalog.StorageServices...)
	}

	if !acceptSplit {
		return fmt.Errorf("%s has run without this server's disks, and may have the only copy of objects. To merge them, run: hangar recover %s", dir.path, shell.Path(dir.path))
	}
	// Its control state is kept too. The manifest goes last, so that an interrupted move is recognized again.
	names := slices.Concat(catalog.StorageServices, matching(dir.path, serverFiles...), []string{markerFile, manifestFile})
	for i, name := range names {
		names[i], _, _ = strings.Cut(name, "/")
	}
	return moveInto(dir.path, "split-", names, salvage.Unmerged)
}

// setAside moves the named entries of a disk into a new directory there.
func setAside(path string, names ...string) error {
	return moveInto(path, "before-", names, salvage.Unmerged)
}

// setAsideOutdated is setAside for the case that the store has all acknowledged writes of the nodes.
func setAsideOutdated(path string, services ...string) error {
	return moveInto(path, "before-", services, salvage.Outdated)
}

func moveInto(path, prefix string, names []string, state salvage.State) error {
	aside, err := os.MkdirTemp(path, prefix)
	for _, name := range names {
		if err == nil && osfile.MayExist(path, name) {
			err = os.Rename(filepath.Join(path, name), filepath.Join(aside, name))
		}
	}
	for _, service := range catalog.StorageServices {
		if err == nil && osfile.MayExist(aside, service) {
			err = salvage.WriteState(filepath.Join(aside, service), state)
		}
	}
	return cmp.Or(err, atomicfile.Sync(aside), atomicfile.Sync(path))
}
