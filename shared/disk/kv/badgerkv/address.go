package badgerkv

import (
	"fmt"
	"math"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/freespace"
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
	// warnPercent is the share of the usable address space from which a store warns.
	warnPercent = 60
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

// AddressSpaceWarnings returns a warning if the store approaches the size at which a 32-bit process
// refuses writes.
func (s *Store) AddressSpaceWarnings() []string {
	if !is32Bit {
		return nil
	}
	return s.sizeWarnings(mappableBytes)
}

func (s *Store) sizeWarnings(limit int64) []string {
	usable := limit - s.opt.ReserveBytes
	stored := s.DiskBytes()
	if stored*100 < usable*warnPercent {
		return nil
	}
	return []string{fmt.Sprintf("the database in %s has %d MiB; on this 32-bit system, writes stop at %d MiB even if the disk has space", s.dir, stored>>20, usable>>20)}
}
