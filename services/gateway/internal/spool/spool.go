// Package spool keeps the data of slow clients in temporary files, so that a transfer needs no
// block of memory while it waits for its client.
//
// A spool file has no name, is never synced, and is encrypted with a key that exists only in
// memory. It therefore leaves nothing behind after a crash, and no plaintext on the disk.
package spool

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
)

// The spool may share its disk with stored data. It grows beyond guaranteedBytes only while the
// disk has reserveBytes free.
const (
	guaranteedBytes = 256 << 20
	reserveBytes    = 2 << 30
)

// Overflow returns a file for the data of a transfer that waits for its client, or nil if the
// transfer keeps the data in memory. scarce reports whether other transfers need that memory.
type Overflow func() (_ *File, scarce bool)

// Writer is a connection to a client that can divert data to a spool file.
type Writer interface {
	// WriteOrSpool is like Write, but calls overflow periodically while it waits for the client. If
	// overflow returns a file, the rest of p goes to that file, and the caller must call Drain next.
	WriteOrSpool(p []byte, overflow Overflow) (n int, spooled bool, err error)
	// Drain sends the spooled data to the client, and closes the file.
	Drain() error
}

// Dir creates spool files in one directory. It is safe for concurrent use.
type Dir struct {
	// KeepFree is the disk space that the spool never takes. It must be set before the first Create.
	KeepFree int64

	path     string
	log      *slog.Logger
	free     func(dir string) (int64, error)
	bytes    atomic.Int64
	writing  atomic.Int64 // the bytes of running appends
	warnings rate.Sometimes
}

// New returns a spool in the given directory, or in the system's temporary directory if path is
// empty.
func New(path string, log *slog.Logger) *Dir {
	return &Dir{path: cmp.Or(path, os.TempDir()), log: log, free: freespace.Ask, warnings: rate.Sometimes{Interval: 10 * time.Minute}}
}

// Bytes returns the total size of the open spool files.
func (d *Dir) Bytes() int64 { return d.bytes.Load() }

// Create returns an empty file. If the disk is full or not writable, Create logs a warning and
// returns nil: the transfer then continues in memory.
func (d *Dir) Create() *File {
	f, err := d.create()
	if err != nil {
		d.warn(err)
	}
	return f
}

func (d *Dir) warn(err error) {
	d.warnings.Do(func() {
		d.log.Warn("cannot spool the data of slow clients, so they may delay other clients; "+
			"set HANGAR_SPOOL_DIR to a writable directory with free space", "dir", d.path, "error", err)
	})
}

// checkFree returns an error unless the running appends leave the given space.
func (d *Dir) checkFree(least int64) error {
	if least == 0 {
		return nil
	}

	writing := d.writing.Load()
	free, err := d.free(d.path)
	if err == nil && free-writing < least {
		return fmt.Errorf("only %d MiB are free", free>>20)
	}
	return err
}

func (d *Dir) create() (*File, error) {
	least := d.KeepFree
	if d.Bytes() >= guaranteedBytes {
		least = max(least, reserveBytes)
	}
	if err := d.checkFree(least); err != nil {
		return nil, err
	}

	var key, iv [aes.BlockSize]byte // the IV can be zero, because each file has its own key
	rand.Read(key[:])               // never fails
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}

	name := filepath.Join(d.path, ".hangar-spool-"+rand.Text())
	file, err := osfile.Open(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(name); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &File{dir: d, file: file, encrypt: cipher.NewCTR(block, iv[:]), decrypt: cipher.NewCTR(block, iv[:])}, nil
}

// File is written first, and then read once. It is not safe for concurrent use.
type File struct {
	dir                 *Dir
	file                *os.File
	encrypt, decrypt    cipher.Stream
	written, read       int
	writtenCRC, readCRC uint32
}

const scratchBytes = 64 << 10

var scratch = sync.Pool{New: func() any { return new([scratchBytes]byte) }}

// Append adds all of p to the file, or nothing, and reports which. After a failure, which Append
// logs, the file may only be read and closed.
func (f *File) Append(p []byte) bool {
	f.dir.writing.Add(int64(len(p)))
	defer f.dir.writing.Add(-int64(len(p)))
	if err := f.dir.checkFree(f.dir.KeepFree); err != nil {
		f.dir.warn(err)
		return false
	}

	buf := scratch.Get().(*[scratchBytes]byte)
	defer scratch.Put(buf)
	for piece := range slices.Chunk(p, scratchBytes) {
		f.encrypt.XORKeyStream(buf[:], piece)
		if _, err := f.file.Write(buf[:len(piece)]); err != nil {
			f.dir.warn(err)
			return false
		}
	}
	f.written += len(p)
	f.writtenCRC = crc32.Update(f.writtenCRC, crc32.IEEETable, p)
	f.dir.bytes.Add(int64(len(p)))
	return true
}

// Crowded reports whether the spool has outgrown the space that it can count on.
func (f *File) Crowded() bool { return f.dir.Bytes() >= guaranteedBytes }

// Len returns the number of unread bytes.
func (f *File) Len() int { return f.written - f.read }

// Read implements io.Reader. If the file is corrupt, Read fails instead of returning the last bytes.
func (f *File) Read(p []byte) (int, error) {
	if f.Len() == 0 {
		return 0, io.EOF
	}

	p = p[:min(len(p), f.Len())]
	_, err := f.file.ReadAt(p, int64(f.read))
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}

	f.decrypt.XORKeyStream(p, p)
	f.readCRC = crc32.Update(f.readCRC, crc32.IEEETable, p)
	if err != nil || len(p) == f.Len() && f.readCRC != f.writtenCRC {
		return 0, fmt.Errorf("a spool file in %s is corrupt: check the disk", f.dir.path)
	}
	f.read += len(p)
	return len(p), nil
}

// Close frees the file's disk space.
func (f *File) Close() {
	f.dir.bytes.Add(-int64(f.written))
	f.file.Close()
}
