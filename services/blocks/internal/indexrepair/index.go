// Package indexrepair detects a corrupt or rolled-back block index, keeps it usable, and runs its
// repair.
package indexrepair

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
)

// Index wraps the block index, and treats lost index entries as never written. Ignoring
// lost entries is safe because blocks are content-addressed: an unknown block is simply fetched or
// written again. Garbage collection and compaction pause until the lost entries have been
// recovered.
type Index struct {
	*badgerkv.Store
	commits *commitCounter
}

// detectRollback marks the whole index as damaged if the index is missing or older than the data
// directories. The commit counts are read from the node's own directory, and from all other
// directories that the index lists.
func (m Index) detectRollback() error {
	dirs := []string{filepath.Dir(m.Dir())}
	claimed, err := storage.Claimed(m)
	if err == nil {
		err = m.View(func(r kv.Reader) error {
			further, _, err := index.Directories(r)
			for _, d := range further {
				dirs = append(dirs, d.Path)
			}
			if err == nil {
				m.commits.count, err = index.Commits(r)
			}
			return err
		})
	}

	if err != nil {
		return err
	}
	var newest uint64
	segments := false
	for _, d := range dirs {
		newest = max(newest, readCommits(d))
		files, _ := os.ReadDir(volume.SegmentsOf(d)) // opening the directory later reports any error
		segments = segments || len(files) > 0
	}

	switch seen := m.commits.count; {
	case !claimed && (segments || newest > 0):
		err = m.Distrust("it is gone")
	case newest > seen:
		err = m.Distrust(fmt.Sprintf("it has only %d of %d changes", seen, newest))
	}
	m.commits.count = max(m.commits.count, newest) // continue above every count that was ever written
	return err
}

// trackDirectories starts writing the commit count to the data directories of st.
func (m Index) trackDirectories(st *store.Store) error {
	dirs, err := st.Inventory.Directories()
	if err != nil {
		return err
	}
	return m.commits.openFiles(dirs)
}

// View implements kv.Store.
func (m Index) View(read func(kv.Reader) error) error { return m.ViewRest(read) }

// Commit implements kv.Store.
func (m Index) Commit(b *kv.Batch) error {
	m.commits.stamp(b)
	err := m.Store.Commit(b)
	if err == nil {
		m.commits.recordCommit(b)
	}
	return err
}

// countBytes is an upper bound on the bytes that the commit count adds to a batch.
const countBytes = 256

// MaxBatchBytes implements kv.Store.
func (m Index) MaxBatchBytes() int { return m.Store.MaxBatchBytes() - countBytes }

// Close implements kv.Store.
func (m Index) Close() error {
	var err error
	if m.commits != nil {
		err = m.commits.close()
	}
	return errors.Join(err, m.Store.Close())
}

// Damaged reports whether the index may have lost entries.
func (m Index) Damaged() bool { return len(m.Damage()) > 0 }

// rolledBack reports whether the index was rolled back to an earlier state as a whole, rather than
// being current but incomplete.
func (m Index) rolledBack() bool {
	return slices.ContainsFunc(m.Damage(), func(d badgerkv.Damage) bool { return d.Whole() })
}

// dropStaleKeys deletes the surviving index entries in damaged key ranges, because such entries may
// be outdated. The entries of an index that was rolled back as a whole are kept, because Search
// verifies each block location.
func (m Index) dropStaleKeys() error {
	for _, d := range m.Damage() {
		if d.Whole() {
			continue
		}
		if err := m.Forget(d); err != nil {
			return err
		}
	}
	return nil
}

// Prepare detects a rollback, and readies a damaged index for store.Open. Prepare must be called
// after opening the index.
func (m *Index) Prepare() error {
	m.commits = new(commitCounter)
	if err := errors.Join(m.detectRollback(), m.dropStaleKeys()); err != nil || !m.Damaged() {
		return err
	}
	return storage.PrepareDamagedIndex(m)
}

// clearDamage marks the given damage as repaired.
func (m Index) clearDamage(all []badgerkv.Damage) error {
	for _, d := range all {
		done := m.Mended
		if d.Whole() {
			done = m.Accept
		}
		if err := done(d); err != nil {
			return err
		}
	}
	return nil
}
