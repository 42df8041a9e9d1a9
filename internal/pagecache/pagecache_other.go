//go:build !linux

package pagecache

import (
	"errors"
	"os"
)

// ReadDirect is not supported on this system.
func ReadDirect(*os.File, []byte, int64) (int, error) { return 0, errors.ErrUnsupported }

// Evict is not supported on this system.
func Evict(*os.File) bool { return false }

// HasOwnCache is not known on this system.
func HasOwnCache(string) bool { return false }
