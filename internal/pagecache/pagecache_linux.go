package pagecache

import (
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// alignment of offsets, lengths and memory suits disks with sectors of 512 and 4096 bytes.
	alignment = 4 << 10
	// bufferBytes takes an unaligned range of 1 MiB in one request.
	bufferBytes = 1<<20 + 2*alignment
)

var buffers = sync.Pool{New: func() any {
	b := make([]byte, bufferBytes+alignment)
	skip := -uintptr(unsafe.Pointer(&b[0])) % alignment
	return (*[bufferBytes]byte)(b[skip:])
}}

// ReadDirect is like f.ReadAt, but uses direct I/O. It returns errors.ErrUnsupported if the file
// cannot be opened or read that way.
func ReadDirect(f *os.File, p []byte, offset int64) (n int, err error) {
	// Unlike the file's name, this path stays right after a rename or an unmount.
	fd, err := unix.Open("/proc/self/fd/"+strconv.Itoa(int(f.Fd())), unix.O_RDONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, errors.Join(errors.ErrUnsupported, err)
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written

	buf := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(buf)

	for n < len(p) {
		at := offset + int64(n)
		skip := int(at % alignment)
		length := min((skip+len(p)-n+alignment-1)/alignment*alignment, bufferBytes)

		switch got, err := unix.Pread(fd, buf[:length], at-int64(skip)); {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EINVAL):
			return n, errors.Join(errors.ErrUnsupported, err)
		case err != nil:
			return n, os.NewSyscallError("pread", err)
		case got <= skip:
			return n, io.EOF
		default:
			n += copy(p[n:], buf[skip:got])
		}
	}
	return n, nil
}

// Evict drops a whole file from the page cache, and reports whether all its pages are really gone.
// The kernel keeps pages that are dirty, mapped or being sent.
func Evict(f *os.File) bool {
	const window = 64 << 20 // fits a 32-bit address space

	info, err := f.Stat()
	if err != nil || unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) != nil {
		return false
	}

	for offset := int64(0); offset < info.Size(); offset += window {
		if mayBeCached(f, offset, int(min(window, info.Size()-offset))) {
			return false
		}
	}
	return true
}

func mayBeCached(f *os.File, offset int64, length int) bool {
	mapped, err := unix.Mmap(int(f.Fd()), offset, length, unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		return true
	}
	defer func() { _ = unix.Munmap(mapped) }() // fails only for an unknown mapping

	pages := make([]byte, length/os.Getpagesize()+1)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(length), uintptr(unsafe.Pointer(&pages[0])))
	return errno != 0 || slices.ContainsFunc(pages, func(state byte) bool { return state&1 != 0 })
}

// HasOwnCache reports whether the file system of a path may answer even a direct read from memory.
func HasOwnCache(path string) bool {
	const zfsMagic = 0x2fc12fc1

	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && (fs.Type == zfsMagic || fs.Type == unix.FUSE_SUPER_MAGIC || fs.Type == unix.NFS_SUPER_MAGIC)
}
