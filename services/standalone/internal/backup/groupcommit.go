package backup

import (
	"sync"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/atomicfile"
)

// maxGroupFiles limits the files of one group. They stay open, and a crash loses them.
const maxGroupFiles = 128

// groupCommit syncs and renames temporary files in groups, because each separate sync costs a hard disk
// several seeks. It is safe for concurrent use.
type groupCommit struct {
	// committing is held while a group is synced, and is taken before mu.
	committing sync.Mutex

	mu      sync.Mutex
	pending []*atomicfile.File // guarded by mu
	// committed counts files. Groups grow with it, so that a short run also leaves progress. Guarded by mu.
	committed int
}

// add takes over a written file. The error may concern any file of its group.
func (g *groupCommit) add(f *atomicfile.File) error {
	g.mu.Lock()
	g.pending = append(g.pending, f)
	full := len(g.pending) >= min(g.committed, maxGroupFiles)
	g.mu.Unlock()

	if !full {
		return nil
	}
	return g.flush()
}

// flush returns when all added files have their final names, or have been discarded.
func (g *groupCommit) flush() error {
	g.committing.Lock()
	defer g.committing.Unlock()

	g.mu.Lock()
	files := g.pending
	g.pending = nil
	g.committed += len(files)
	g.mu.Unlock()

	// The file system merges concurrent syncs into few commits of its journal.
	var syncs errgroup.Group
	for _, f := range files {
		syncs.Go(func() error {
			defer f.Discard()
			return f.Rename()
		})
	}
	return syncs.Wait()
}
