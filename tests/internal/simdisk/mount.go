package simdisk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/host"
)

// Mount is the access of one process to a disk. It implements host.Disk.
type Mount struct {
	disk   *Disk
	closed bool
}

// Mount returns the access of a new process.
func (d *Disk) Mount() (*Mount, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Mount{disk: d}, d.adoptLogs()
}

// Close makes all waiting and later operations fail.
func (m *Mount) Close() {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.closed = true
	m.disk.resumed.Broadcast()
}

// do waits while the disk hangs, and then runs an operation under the disk's mutex.
func (m *Mount) do(op, path string, run func() error) error {
	d := m.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.hung && !m.closed {
		d.resumed.Wait()
	}

	if d.failing || m.closed {
		return &fs.PathError{Op: op, Path: path, Err: syscall.EIO}
	}
	return run()
}

// Space implements host.Disk.
func (m *Mount) Space() (free, total int64) {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	return m.disk.free, TotalBytes
}

// Sync implements host.Disk. It covers only the writes that precede the call.
func (m *Mount) Sync(path string) error {
	d := m.disk
	var covered uint64
	log := new(syncedLog)
	var logBytes int64
	var latency time.Duration
	err := m.do("sync", path, func() (err error) {
		covered = d.changes
		latency = syncLatency + time.Duration(d.random.Int64N(int64(syncLatency)))
		if filepath.Ext(path) != logSuffix {
			return nil
		}
		if log, err = d.syncedLog(path); err == nil {
			logBytes, err = logLength(path, log.length)
		}
		return err
	})
	if err != nil {
		return err
	}

	time.Sleep(latency)
	return m.do("sync", path, func() error {
		log.length = max(log.length, logBytes)
		d.unsynced[path] = slices.DeleteFunc(d.unsynced[path], func(c change) bool { return c.number <= covered })
		return nil
	})
}

// OpenFile implements host.Disk.
func (m *Mount) OpenFile(path string, flags int) (host.File, error) {
	f := &file{mount: m, path: path}
	err := m.do("open", path, func() (err error) {
		f.real, err = os.OpenFile(path, flags, 0o600)
		if err == nil && flags&os.O_EXCL != 0 {
			delete(m.disk.unsynced, path) // of an earlier file with this name
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

type file struct {
	mount *Mount
	path  string
	real  *os.File
}

func (f *file) ReadAt(b []byte, offset int64) (n int, err error) {
	err = f.mount.do("read", f.path, func() error {
		n, err = f.real.ReadAt(b, offset)
		return err
	})
	return n, err
}

func (f *file) WriteAt(b []byte, offset int64) (n int, err error) {
	err = f.mount.do("write", f.path, func() error {
		c, err := f.record(offset, int64(len(b)))
		if err != nil {
			return err
		}
		if offset+c.length-c.oldSize > f.mount.disk.free {
			return &fs.PathError{Op: "write", Path: f.path, Err: syscall.ENOSPC}
		}

		n, err = f.real.WriteAt(b, offset)
		return err
	})
	return n, err
}

func (f *file) Truncate(size int64) error {
	return f.mount.do("truncate", f.path, func() error {
		if _, err := f.record(size, toEnd); err != nil {
			return err
		}
		return f.real.Truncate(size)
	})
}

// record saves a range that is about to change, so that a power cut can undo the change.
func (f *file) record(offset, length int64) (change, error) {
	info, err := f.real.Stat()
	if err != nil {
		return change{}, err
	}

	d := f.mount.disk
	d.changes++
	c := change{number: d.changes, offset: offset, length: length, oldSize: info.Size()}
	c.old = make([]byte, max(min(length, c.oldSize-offset), 0))
	_, err = f.real.ReadAt(c.old, offset)
	d.unsynced[f.path] = append(d.unsynced[f.path], c)
	return c, err
}

func (f *file) Sync() error { return f.mount.Sync(f.path) }

func (f *file) Close() error { return f.real.Close() }
