package osfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// CanPunchHoles reports whether PunchHole is implemented on this system.
const CanPunchHoles = true

// SyncData makes the content and the length of f durable, but not necessarily its timestamps.
func SyncData(f *os.File) error {
	return os.NewSyscallError("fdatasync", ignoringEINTR(func() error { return unix.Fdatasync(int(f.Fd())) }))
}

// SyncFileSystem writes out all changes to the file system that holds f.
func SyncFileSystem(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// PunchHole frees the space of a range. The range then reads as zeros, and f keeps its length.
func PunchHole(f *os.File, offset, length int64) error {
	return ignoringEINTR(func() error {
		return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	})
}

// StartWriteback advises the system to begin writing a range to the disk.
func StartWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE) // only a hint, so errors do not matter
}

// DropCache advises the system to evict a synced range from the page cache. A length of 0 means
// up to the end of the file.
func DropCache(f *os.File, offset, length int64) {
	_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_DONTNEED) // only a hint, so errors do not matter
}

// ReadCached reads the part of a range that the page cache has at its start, and returns its length.
// It returns 0 for any failure, which an ordinary read of the rest reports.
func ReadCached(f *os.File, p []byte, offset int64) int {
	n, err := unix.Preadv2(int(f.Fd()), [][]byte{p}, offset, unix.RWF_NOWAIT)
	if err != nil {
		return 0
	}
	return n
}

// Prefetch advises the system to start reading a range into the page cache, in file order.
func Prefetch(f *os.File, offset, length int64) {
	// Linux shortens each call to the larger of the device's request size and its read-ahead. The long
	// call makes one request on most disks, and the short calls cover the rest on USB disks.
	const long, short = 1280 << 10, 128 << 10
	for done := int64(0); done < length; done += short {
		n := int64(short)
		if done%long == 0 {
			n = long
		}
		_ = unix.Fadvise(int(f.Fd()), offset+done, min(n, length-done), unix.FADV_WILLNEED) // only a hint, so errors do not matter
	}
}

func ignoringEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
