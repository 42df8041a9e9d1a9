// Package osfile holds the file operations that differ between operating systems: syncs, locks,
// renaming and removing open files, allocated space, hole punching and page cache advice.
//
// Syncs and locks work on every system. Hole punching and cache advice are optimizations, and
// only Linux has them.
package osfile

import "errors"

// ErrLocked means that another open file, in this process or in another process, holds the lock.
var ErrLocked = errors.New("locked")

// Descriptor is an open file of the operating system, such as *os.File.
type Descriptor interface{ Fd() uintptr }

// Info holds the properties of a file that fs.FileInfo does not report on every system.
type Info struct {
	// Device identifies the file system, at least until it is unmounted.
	Device uint64
	// AllocatedBytes is the space that the file takes on the disk, excluding holes.
	AllocatedBytes int64
	// Links is the number of hard links.
	Links uint64
}
