package simdisk

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
)

const (
	// logSuffix marks Badger's write-ahead logs. They are sparse files that fill from the start.
	logSuffix = ".mem"
	// logGap is longer than any run of zeros within such a log.
	logGap      = 32 << 10
	sectorBytes = 512
	// toEnd is the length of the range that a truncation changes.
	toEnd = math.MaxInt64
)

// change is a write or a truncation, with the state that it has replaced.
type change struct {
	number         uint64
	offset, length int64
	old            []byte
	oldSize        int64
}

// AfterPowerCut returns the content that a power cut at this moment leaves. Each file loses either
// all its unsynced changes or the last ones, and one write may be torn at a sector boundary.
func (d *Disk) AfterPowerCut() (Image, error) {
	image, err := d.Snapshot()
	if err != nil {
		return nil, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	for name, f := range image {
		path := filepath.Join(d.dir, name)
		if filepath.Ext(name) == logSuffix {
			log, err := d.syncedLog(path)
			if err != nil {
				return nil, err
			}
			synced := min(log.length, int64(len(f.data)))
			f.data = f.data[:d.tear(synced, int64(len(f.data)))]
			continue
		}

		changes := d.unsynced[path]
		lost := changes[d.surviving(int64(len(changes))):]
		for i, c := range slices.Backward(lost) {
			from := c.offset
			if i == 0 && c.length != toEnd {
				from = d.tear(c.offset, min(c.offset+c.length, f.size))
			}
			f.undo(c, from)
		}
	}
	return image, nil
}

// surviving draws how many of n unsynced units have reached the disk anyway.
func (d *Disk) surviving(n int64) int64 {
	if n <= 0 || d.random.IntN(2) == 0 {
		return 0
	}
	return d.random.Int64N(n + 1)
}

// tear draws the end of the surviving part of an unsynced range.
func (d *Disk) tear(from, to int64) int64 {
	return max(from, (from+d.surviving(to-from))/sectorBytes*sectorBytes)
}

// undo reverts the part of a change that begins at the given offset.
func (f *entry) undo(c change, from int64) {
	f.size = c.oldSize
	if from > c.offset {
		f.size = max(f.size, from)
	}

	data := make([]byte, f.size)
	copy(data, f.data)
	if kept := from - c.offset; kept < int64(len(c.old)) {
		copy(data[from:], c.old[kept:])
	}
	f.data = data
}

// adoptLogs counts the logs that a new process finds as durable. The caller holds mu.
func (d *Disk) adoptLogs() error {
	d.syncedLogs = nil
	return filepath.WalkDir(d.dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != logSuffix {
			return err
		}
		log, err := d.syncedLog(path)
		if err == nil {
			log.length, err = logLength(path, 0)
		}
		return err
	})
}

// syncedLog is the durable length of a log. It belongs to the file and not to its path, because a node
// that was given up moves its directory aside.
type syncedLog struct {
	file   fs.FileInfo
	length int64
}

// syncedLog returns the record of a log, which it creates if necessary. The caller holds mu.
func (d *Disk) syncedLog(path string) (*syncedLog, error) {
	file, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	for _, log := range d.syncedLogs {
		if log.file.Name() == file.Name() && os.SameFile(log.file, file) { // a new file may reuse an inode
			return log, nil
		}
	}

	log := &syncedLog{file: file}
	d.syncedLogs = append(d.syncedLogs, log)
	return log, nil
}

// logLength returns the length of the filled part of a log, which is at least known.
func logLength(path string, known int64) (int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()

	var buf [logGap]byte
	for {
		n, err := f.ReadAt(buf[:], known)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}

		filled := len(trimZeros(buf[:n]))
		if filled == 0 {
			return known, nil
		}
		known += int64(filled)
	}
}

func trimZeros(b []byte) []byte {
	var zeros [sectorBytes]byte
	for bytes.HasSuffix(b, zeros[:]) {
		b = b[:len(b)-len(zeros)]
	}
	return bytes.TrimRight(b, "\x00")
}
