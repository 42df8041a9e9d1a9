package simdisk

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"
)

// Image is a copy of a disk's files and directories, by relative path. Nil is an empty disk.
type Image map[string]*entry

type entry struct {
	isDir    bool
	size     int64
	data     []byte // the rest of the file is zeros
	modified time.Time
}

// Snapshot copies the disk with its unsynced writes. No goroutine may be writing meanwhile.
func (d *Disk) Snapshot() (Image, error) {
	image := Image{}
	err := fs.WalkDir(os.DirFS(d.dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if err == nil {
			image[name], err = readEntry(filepath.Join(d.dir, name))
		}
		return err
	})
	return image, err
}

func readEntry(path string) (*entry, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil || info.IsDir() {
		return &entry{isDir: true}, err
	}

	filled := info.Size()
	if filepath.Ext(path) == logSuffix {
		filled, err = logLength(path, 0)
		if err != nil {
			return nil, err
		}
	}

	data := make([]byte, filled)
	_, err = io.ReadFull(f, data)
	return &entry{size: info.Size(), data: trimZeros(data), modified: info.ModTime()}, err
}

// Restore replaces the content of the disk, durably. No process may be using the disk.
func (d *Disk) Restore(image Image) error {
	d.mu.Lock()
	clear(d.unsynced)
	d.mu.Unlock()
	return d.Rewind(image)
}

// Rewind returns to a Snapshot that was taken when the last Mount was closed. Unlike Restore, it
// leaves unsynced writes unsynced, as the end of a process does.
func (d *Disk) Rewind(image Image) error {
	// The directory itself stays, as the root of a real disk does. A new one would pass for a copy.
	entries, err := os.ReadDir(d.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(d.dir, e.Name())); err != nil {
			return err
		}
	}

	for _, name := range slices.Sorted(maps.Keys(image)) {
		if err := image[name].write(filepath.Join(d.dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func (f *entry) write(path string) error {
	if f.isDir {
		return os.MkdirAll(path, 0o700)
	}
	if err := os.WriteFile(path, f.data, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(path, f.size); err != nil {
		return err
	}
	return os.Chtimes(path, f.modified, f.modified)
}

// rotBytes is the length of a corrupt range.
const rotBytes = 8

// Corrupt inverts a few bytes in the filled part of each file that matches a pattern, such as
// "rows/*.sst". It returns the offsets by file. No goroutine may be writing meanwhile.
func (d *Disk) Corrupt(pattern string) (map[string]int64, error) {
	image, err := d.Snapshot()
	if err != nil {
		return nil, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	offsets := map[string]int64{}
	for name, f := range image {
		matches, err := path.Match(pattern, name)
		if err == nil && matches && len(f.data) > rotBytes {
			offsets[name] = d.random.Int64N(int64(len(f.data) - rotBytes))
			err = f.invert(filepath.Join(d.dir, name), offsets[name])
		}
		if err != nil {
			return nil, err
		}
	}
	return offsets, nil
}

// invert changes the file in place and keeps its date, as bit rot does.
func (f *entry) invert(path string, offset int64) error {
	rotten := f.data[offset : offset+rotBytes]
	for i := range rotten {
		rotten[i] ^= 0xff
	}

	out, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = out.WriteAt(rotten, offset)
	return errors.Join(err, out.Close(), os.Chtimes(path, f.modified, f.modified))
}
