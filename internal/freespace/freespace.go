// Package freespace tells how much of a file system is free, without asking the
// operating system before each write.
package freespace

import (
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// maxAge is how long an answer is used.
	maxAge = 10 * time.Millisecond
	// margin is more than anyone writes in that time. Whoever comes closer to
	// what is needed gets a fresh answer.
	margin = 256 << 20
)

// fileBytes is how much a new file is taken to hold. File systems have places for a
// number of files only (inodes). So many small files of another program fill a disk on
// which bytes are free, and a database that cannot begin a file loses what belonged there.
const fileBytes = 16 << 20

// usage is the capacity of a file system, as a user without privileges sees it.
type usage struct {
	free, size       int64  // in bytes
	files, freeFiles uint64 // in inodes; files is 0 if their number is not limited
}

// Ask asks the operating system how much a user without privileges may still
// write to dir: what its file system has free, in files of fileBytes, and its quotas leave.
func Ask(dir string) (int64, error) {
	st, err := statfs(dir)
	if err != nil {
		return 0, err
	}
	free := min(st.free, quotaLimit(dir).free)
	if files, few := fewFiles(st, free); few {
		return files * fileBytes, nil
	}
	return free, nil
}

// fewFiles reports whether the places for files are used up before the bytes are, and how
// many are left. File systems without such places say that they have none at all.
func fewFiles(st usage, free int64) (left int64, few bool) {
	if st.files == 0 || st.freeFiles >= uint64(free/fileBytes) {
		return 0, false
	}
	return int64(st.freeFiles), true
}

// Lack says what is wrong with a disk on which Ask finds free bytes, and want are needed.
func Lack(dir string, free, want int64) string {
	const mib = 1 << 20
	if st, err := statfs(dir); err == nil {
		if files, few := fewFiles(st, st.free); few {
			return fmt.Sprintf("the disk of %s has only %d free inodes (df -i), and %d are needed: remove small files from it, most likely those of another application",
				dir, files, (want+fileBytes-1)/fileBytes)
		}
	}
	return fmt.Sprintf("the disk of %s has %d MiB free, and %d MiB are needed: delete objects, make room on it, or set a smaller reserve",
		dir, free/mib, (want+mib-1)/mib)
}

// Gauge watches one file system. Safe for concurrent use.
type Gauge struct {
	dir  string
	ask  func(dir string) (int64, error)
	now  func() time.Time
	last atomic.Pointer[answer]
}

type answer struct {
	free int64
	at   time.Time
}

// New returns the gauge of the file system of dir. ask replaces the operating
// system; it is asked every time. Nil means Ask, and not every time.
func New(dir string, ask func(dir string) (int64, error)) *Gauge {
	if ask != nil {
		return &Gauge{dir: dir, ask: ask}
	}
	return &Gauge{dir: dir, ask: Ask, now: time.Now}
}

// Free returns how much is free. It may be a few milliseconds old if it is far
// more than want. The error is that of the operating system.
func (g *Gauge) Free(want int64) (int64, error) {
	if g.now == nil {
		return g.ask(g.dir)
	}
	now := g.now()
	if l := g.last.Load(); l != nil && l.free-margin >= want && now.Sub(l.at) < maxAge {
		return l.free, nil
	}
	free, err := g.ask(g.dir)
	if err == nil {
		g.last.Store(&answer{free, now})
	}
	return free, err
}

// Size asks the operating system how large the file system of dir is, or how much of it a
// quota allows.
func Size(dir string) (int64, error) {
	st, err := statfs(dir)
	if err != nil {
		return 0, err
	}
	return min(st.size, quotaLimit(dir).size), nil
}
