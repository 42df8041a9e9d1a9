package store

import (
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/memkv"
	"hangar.example/hangar.git/shared/domain/fault"
)

var errHalted = errors.New("the machine has stopped")

// simDisk is a fault layer under the segments and the index. The real files play the page cache.
// Nothing is really synced: simDisk records what a sync has made durable, and powerCycle rewrites
// the files as a power loss may leave them.
type simDisk struct {
	t *testing.T

	mu  sync.Mutex // guards the rest, and every simInode
	rnd *rand.Rand
	// After countdown more operations, one fails with fault. errHalted fails all later ones too.
	countdown int
	fault     error
	halted    bool
	inodes    []*simInode
	dirs      map[string]*simDir // the segment directories
	// The numbers of file syncs, of syncs that lengthened their file, and of index commits.
	syncs, extensions, commits int
}

// simDir is the durable state of a directory: whether its parent lists it, and its own entries.
type simDir struct {
	linked  bool
	entries map[string]*simInode
}

type simInode struct {
	pin     *os.File // keeps the inode number from being reused
	durable []byte
	dirty   []simWrite
	// dropped means that a failed sync has left data in the page cache that never reaches the disk.
	dropped bool
}

// simWrite is a write that is not durable yet. Without data, it truncates the file.
type simWrite struct {
	offset int64
	data   []byte
}

func (w simWrite) apply(content []byte) []byte {
	if grow := int(w.offset) + len(w.data) - len(content); grow > 0 {
		content = append(content, make([]byte, grow)...)
	}
	if w.data == nil {
		return content[:w.offset]
	}
	copy(content[w.offset:], w.data)
	return content
}

func newSimDisk(t *testing.T, seed uint64) *simDisk {
	d := &simDisk{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), dirs: make(map[string]*simDir)}
	t.Cleanup(d.unpin)
	return d
}

func (d *simDisk) unpin() {
	for _, n := range d.inodes {
		n.pin.Close()
	}
	d.inodes = nil
}

func (d *simDisk) report(err error) {
	if err != nil {
		d.t.Errorf("simulated disk: %v", err)
	}
}

// failAfter schedules a fault. A nil fault cancels it, and restarts a halted machine.
func (d *simDisk) failAfter(operations int, fault error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.countdown, d.fault, d.halted = operations, fault, false
}

// whileHalted runs do with every change to the disk failing.
func (d *simDisk) whileHalted(do func()) {
	was := d.halted
	d.halted = true
	do()
	d.halted = was
}

// step returns the fault of the next operation. The caller holds mu.
func (d *simDisk) step() (err error) {
	if d.halted {
		return errHalted
	}
	d.countdown--
	if d.countdown < 0 {
		err, d.fault = d.fault, nil
		d.halted = errors.Is(err, errHalted)
	}
	return err
}

// inode returns the state of a file. A file that is seen for the first time is durable.
func (d *simDisk) inode(path string) *simInode {
	info, err := os.Stat(path)
	d.report(err)
	for _, n := range d.inodes {
		if pinned, err := n.pin.Stat(); err == nil && os.SameFile(pinned, info) {
			return n
		}
	}

	n := &simInode{}
	n.pin, err = osfile.Open(path, os.O_RDWR)
	d.report(err)
	n.durable, err = io.ReadAll(n.pin)
	d.report(err)
	d.inodes = append(d.inodes, n)
	return n
}

func (d *simDisk) list(dir string) map[string]*simInode {
	entries := make(map[string]*simInode)
	files, err := os.ReadDir(dir)
	if !errors.Is(err, os.ErrNotExist) {
		d.report(err)
	}
	for _, f := range files {
		entries[f.Name()] = d.inode(filepath.Join(dir, f.Name()))
	}
	return entries
}

// mount takes the present state of a segment directory as durable, unless it is tracked already.
func (d *simDisk) mount(dir string) {
	if d.dirs[dir] == nil {
		_, err := os.Stat(dir)
		d.dirs[dir] = &simDir{linked: err == nil, entries: d.list(dir)}
	}
}

func (d *simDisk) syncDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.step(); err != nil {
		return err
	}
	for path, state := range d.dirs {
		if path == dir {
			state.entries = d.list(dir)
		}
		state.linked = state.linked || filepath.Dir(path) == dir
	}
	return nil
}

// powerCycle keeps a random part of everything that is not durable. The store must be closed.
func (d *simDisk) powerCycle() {
	survivors := make(map[string][]byte)
	var remove []string
	for _, dir := range slices.Sorted(maps.Keys(d.dirs)) {
		state, now := d.dirs[dir], d.list(dir)
		if !state.linked {
			remove = append(remove, dir)
			continue
		}

		either := maps.Clone(now)
		maps.Copy(either, state.entries)
		for _, name := range slices.Sorted(maps.Keys(either)) {
			remove = append(remove, filepath.Join(dir, name))
			if n := []*simInode{now[name], state.entries[name]}[d.rnd.IntN(2)]; n != nil {
				survivors[filepath.Join(dir, name)] = d.tear(n)
			}
		}
	}

	d.unpin()
	clear(d.dirs)
	for _, path := range remove {
		d.report(os.RemoveAll(path))
	}

	for path, content := range survivors {
		d.report(os.WriteFile(path, content, 0o600))
	}
}

// tear loses, shortens or keeps each unsynced write independently.
func (d *simDisk) tear(n *simInode) []byte {
	content := n.durable
	for _, w := range n.dirty {
		switch d.rnd.IntN(3) {
		case 0:
			content = w.apply(content)
		case 1:
			content = simWrite{w.offset, w.data[:len(w.data)/2]}.apply(content)
		}
	}
	return content
}

// flipBit corrupts a durable byte of a file.
func (d *simDisk) flipBit(path string, offset int64) {
	n := d.inode(path)
	n.durable[offset] ^= 1 << d.rnd.IntN(8)
	_, err := n.pin.WriteAt(n.durable[offset:offset+1], offset)
	d.report(err)
}

func (d *simDisk) openFile(path string, create bool) (segment.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	flags := os.O_RDWR
	if create {
		if err := d.step(); err != nil {
			return nil, err
		}
		flags |= os.O_CREATE | os.O_EXCL
	}

	f, err := osfile.Open(path, flags)
	if err != nil {
		return nil, err
	}
	inode := d.inode(path)
	return &simFile{f, d, inode, inode.dropped}, nil
}

type simFile struct {
	*os.File
	disk  *simDisk
	inode *simInode
	stale bool // an earlier process left dropped data
}

func (*simFile) Prefetch(int64, int64)        {}
func (*simFile) ReadCached([]byte, int64) int { return 0 }
func (*simFile) StartWriteback(int64, int64)  {}

// Evict makes a range of a stale file show the content of the disk.
func (f *simFile) Evict(offset, length int64) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if !f.stale {
		return
	}

	size, err := f.Seek(0, io.SeekEnd)
	f.disk.report(err)
	content := slices.Clone(f.inode.durable)
	for _, w := range append(slices.Clone(f.inode.dirty), simWrite{offset: size}) {
		content = w.apply(content)
	}
	_, err = f.File.WriteAt(content[min(offset, size):min(offset+length, size)], offset)
	f.disk.report(err)
}

// ReadAt fails only with EIO: neither a full disk nor a halt shows in a read.
func (f *simFile) ReadAt(b []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if errors.Is(f.disk.fault, syscall.EIO) {
		if err := f.disk.step(); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(b, offset)
}

// WriteAt writes half of the data when it fails.
func (f *simFile) WriteAt(b []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.disk.halted {
		return 0, errHalted
	}
	failure := f.disk.step()
	if failure != nil {
		b = b[:len(b)/2]
	}
	f.inode.dirty = append(f.inode.dirty, simWrite{offset, slices.Clone(b)})
	n, err := f.File.WriteAt(b, offset)
	return n, errors.Join(failure, err)
}

func (f *simFile) Truncate(size int64) error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if err := f.disk.step(); err != nil {
		return err
	}
	f.inode.dirty = append(f.inode.dirty, simWrite{offset: size})
	return f.File.Truncate(size)
}

// Give punches a hole.
func (f *simFile) Give(from, to int64) (held int64, err error) {
	if _, err := f.WriteAt(make([]byte, to-from), from); err != nil {
		return 0, err
	}
	return f.Seek(0, io.SeekEnd)
}

// Sync drops the dirty pages when it fails, as Linux does: a second sync succeeds without them.
func (f *simFile) Sync() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()

	err := f.disk.step()
	if f.disk.halted {
		return err
	}

	f.disk.syncs++
	f.inode.dropped = f.inode.dropped || err != nil
	size := len(f.inode.durable)
	for _, w := range f.inode.dirty {
		if err == nil {
			f.inode.durable = w.apply(f.inode.durable)
		}
	}
	if len(f.inode.durable) > size {
		f.disk.extensions++
	}
	f.inode.dirty = nil
	return err
}

// simIndex is an index with exactly the guarantees of kv.Store: a commit is atomic and durable, and
// one that fails with Internal may have happened.
type simIndex struct {
	memkv.Store
	disk       *simDisk
	distrusted bool
	rebuilds   int   // calls of Distrust
	full       error // returned by Writable and Commit
}

func (x *simIndex) Writable() error { return x.full }

func (x *simIndex) Commit(b *kv.Batch) error {
	if x.full != nil {
		return x.full
	}

	d := x.disk
	d.mu.Lock()
	defer d.mu.Unlock()

	running := !d.halted
	err := d.step()
	switch {
	case err == nil:
		d.commits++
		return x.Store.Commit(b)
	case errors.Is(err, syscall.ENOSPC):
		return fault.Wrap(fault.StorageFull, err, "commit")
	case running && d.rnd.IntN(2) == 0:
		d.report(x.Store.Commit(b))
	}
	d.halted = true // the real index refuses all further commits
	return fault.Wrap(fault.Internal, err, "commit")
}

func (x *simIndex) Verify(context.Context, func(context.Context, time.Duration) error) error {
	return nil
}

func (x *simIndex) Shrink() error { return nil }

func (x *simIndex) Distrust(string) error {
	x.distrusted = true
	x.rebuilds++
	return nil
}
