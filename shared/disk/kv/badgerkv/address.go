package badgerkv

import (
	"math"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/disk/freespace"
)

const (
	// mappableBytes limits the size of one store in a 32-bit process, because Badger maps all tables
	// into memory. A 32-bit process has 2 to 3 GiB of address space, which must hold two stores and
	// occasionally a snapshot of one store.
	mappableBytes = 768 << 20
	// At least minMappableBytes of address space are always reported as free. This minimum lets a
	// store that was copied from a 64-bit machine open if it fits at all, so that rows can be
	// deleted.
	minMappableBytes = 64 << 20
	// countInterval is how often the store's size is measured. The amount that can be written in one
	// interval is far below the reserved free space.
	countInterval = time.Second
)

// is32Bit is true if addresses have 32 bits.
const is32Bit = math.MaxInt == math.MaxInt32

// mappableFree returns a function like freespace.Ask that also caps the store's size at the given
// limit. With this function, running out of address space looks like a full disk.
func mappableFree(limit int64) func(dir string) (int64, error) {
	var mu sync.Mutex
	var counted time.Time
	var stored int64
	return func(dir string) (int64, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(counted) > countInterval {
			stored = diskBytes(dir)
			counted = time.Now()
		}
		free, err := freespace.Ask(dir)
		return min(free, max(minMappableBytes, limit-stored)), err
	}
}
