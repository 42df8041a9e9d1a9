//go:build !linux

package osfile

import (
	"errors"
	"os"
)

// CanPunchHoles reports whether PunchHole is implemented on this system.
const CanPunchHoles = false

// SyncData makes the content and the length of f durable. os.File.Sync uses F_FULLFSYNC on macOS,
// where fsync leaves the data in the drive's cache, and FlushFileBuffers on Windows.
func SyncData(f *os.File) error { return f.Sync() }

// SyncFileSystem is not supported on this system.
func SyncFileSystem(*os.File) error { return errors.ErrUnsupported }

// PunchHole is not supported on this system.
func PunchHole(_ *os.File, _, _ int64) error { return errors.ErrUnsupported }

// StartWriteback does nothing on this system.
func StartWriteback(_ *os.File, _, _ int64) {}

// DropCache does nothing on this system.
func DropCache(_ *os.File, _, _ int64) {}

// ReadCached reads nothing on this system.
func ReadCached(_ *os.File, _ []byte, _ int64) int { return 0 }

// Prefetch does nothing on this system.
func Prefetch(_ *os.File, _, _ int64) {}
