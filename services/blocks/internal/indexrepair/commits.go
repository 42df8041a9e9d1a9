package indexrepair

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// commitsFile is the name of a file in each data directory. The file holds, in decimal, the block
// index's commit count after the last commit that affected the directory.
const commitsFile = "commits"

// commitCounter counts the commits of the block index, to detect a rollback. The count is stored in
// the index as part of each commit, and written to commitsFile after the commit. After a crash, the
// count in the index is therefore never lower than the count in a data directory. If the index has
// a lower count, the index was replaced by an older copy or has lost its last commits.
//
// The count files are overwritten in place and never synced. A power loss may leave an older count
// in a file, which can hide a rollback but never causes a false alarm.
type commitCounter struct {
	count uint64 // owned by the committer's goroutine
	// files holds the open commitsFile of each data directory, and is nil until the store is open.
	files atomic.Pointer[map[volume.Slot]*os.File]
}

// readCommits returns the commit count in a data directory. The result is 0 if the file is missing,
// unreadable, or empty after a power loss.
func readCommits(dir string) uint64 {
	b, err := os.ReadFile(filepath.Join(dir, commitsFile))
	if err != nil {
		return 0
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// stamp adds the next commit count to a batch.
func (c *commitCounter) stamp(b *kv.Batch) { index.SetCommits(b, c.count+1) }

// recordCommit increments the commit count after a successful commit. The count is written to the
// directory of the index, and to each data directory that the batch affects.
func (c *commitCounter) recordCommit(b *kv.Batch) {
	c.count++
	files := c.files.Load()
	if files == nil {
		return
	}

	text := fmt.Appendf(nil, "%020d\n", c.count)
	write := func(slot volume.Slot) {
		if f := (*files)[slot]; f != nil {
			_, _ = f.WriteAt(text, 0) // a stale count is safe
		}
	}

	write(0)
	last := volume.Slot(0)
	for slot := range index.ChangedSlots(b) {
		if slot != last {
			write(slot)
			last = slot
		}
	}
}

// openFiles opens commitsFile in the node's own directory and in each writable data directory.
func (c *commitCounter) openFiles(dirs []bookkeeping.Directory) error {
	files := make(map[volume.Slot]*os.File)
	for _, d := range dirs {
		if d.Use != volume.Write && d.Slot != 0 {
			continue
		}
		f, err := os.OpenFile(filepath.Join(d.Path, commitsFile), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return errors.Join(fault.Wrap(fault.Denied, err, "data directory %s", d.Path), closeAll(files))
		}
		files[d.Slot] = f
	}
	c.files.Store(&files)
	return nil
}

func (c *commitCounter) close() error {
	if files := c.files.Swap(nil); files != nil {
		return closeAll(*files)
	}
	return nil
}

func closeAll(files map[volume.Slot]*os.File) error {
	var errs []error
	for _, f := range files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
