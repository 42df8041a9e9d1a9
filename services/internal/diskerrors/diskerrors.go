// Package diskerrors counts the I/O and checksum errors in the directories of a storage node. The
// counts outlast repairs and restarts, so that a disk that keeps losing data does not look healthy.
package diskerrors

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Source is the name under which a node reports Counter.Warnings.
const Source = "disk errors"

const (
	file = "disk-errors.json"
	// own stands for the node's own directory, which may be mounted elsewhere at the next start.
	own = "."
	// problemFrom is the number of errors from which a disk is a problem. Healthy disks have a few.
	problemFrom = 10
)

// Counter holds the counts of one node. It is safe for concurrent use, and a nil Counter records nothing.
type Counter struct {
	dir     string
	log     *slog.Logger
	changed chan struct{}

	mu     sync.Mutex
	counts map[string]nodeapi.DiskErrors // by directory; guarded by mu
}

// Open loads the counts of the node in dir, and of its further directories that are still in use.
func Open(dir string, log *slog.Logger, further ...string) *Counter {
	var saved map[string]nodeapi.DiskErrors
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}

	c := &Counter{dir: filepath.Clean(dir), log: log, changed: make(chan struct{}, 1), counts: map[string]nodeapi.DiskErrors{own: saved[own]}}
	for _, path := range further {
		c.counts[c.key(path)] = saved[c.key(path)]
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot load the counts of disk errors", "dir", dir, "error", err)
		c.ReadFailed(dir, err)
	}
	return c
}

// Start saves the counts whenever they change, and adds the worker variable that clears them.
func (c *Counter) Start(g *lifecycle.Group, set *work.Set) error {
	g.Go("disk errors", func(ctx context.Context) error {
		for ctx.Err() == nil || len(c.changed) > 0 {
			select {
			case <-c.changed:
				c.save()
			case <-ctx.Done():
			}
		}
		return nil
	})
	return set.Variable(work.Variable{Name: "disk-errors", Transient: true, Get: func() string { return fmt.Sprint(c.Sum().Total()) }, Set: c.reset})
}

func (c *Counter) save() {
	c.mu.Lock()
	text, err := json.Marshal(c.counts)
	c.mu.Unlock()

	if err == nil {
		err = atomicfile.Write(filepath.Join(c.dir, file), text)
	}
	if err != nil {
		c.log.Warn("cannot save the counts of disk errors", "error", err)
	}
}

func (c *Counter) reset(value string) error {
	if value != "0" {
		return fault.New(fault.Invalid, "disk-errors can only be set to 0")
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.counts)
	patience.Wake(c.changed)
	return nil
}

// ReadFailed counts an error of the operating system as a read error, and any other as corruption.
func (c *Counter) ReadFailed(dir string, err error) {
	if errors.As(err, new(syscall.Errno)) {
		c.add(dir, nodeapi.DiskErrors{Read: 1})
	} else {
		c.add(dir, nodeapi.DiskErrors{Checksum: 1})
	}
}

// WriteFailed counts a failed write or sync, unless the disk is merely full.
func (c *Counter) WriteFailed(dir string, err error) {
	if !osfile.IsDiskFull(err) && !errors.Is(err, syscall.EDQUOT) {
		c.add(dir, nodeapi.DiskErrors{Write: 1})
	}
}

func (c *Counter) add(dir string, e nodeapi.DiskErrors) {
	if c == nil {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[c.key(dir)] = c.counts[c.key(dir)].Plus(e)
	patience.Wake(c.changed)
}

func (c *Counter) key(dir string) string {
	if filepath.Clean(dir) == c.dir {
		return own
	}
	return filepath.Clean(dir)
}

// Sum adds up the errors of all directories.
func (c *Counter) Sum() (sum nodeapi.DiskErrors) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.counts {
		sum = sum.Plus(e)
	}
	return sum
}

// Warnings names the directories with too many errors.
func (c *Counter) Warnings() (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, dir := range slices.Sorted(maps.Keys(c.counts)) {
		e := c.counts[dir]
		if dir == own {
			dir = c.dir
		}
		if e.Total() >= problemFrom {
			all = append(all, fmt.Sprintf("the disk of %s has had %s", dir, e))
		}
	}
	return all
}
