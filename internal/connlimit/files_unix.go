//go:build unix

package connlimit

import (
	"math"
	"syscall"
)

// MaxOpenFiles returns how many file descriptors this process may have open.
func MaxOpenFiles() uint64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return math.MaxUint64
	}
	return uint64(files.Cur) //nolint:unconvert // signed on FreeBSD
}
