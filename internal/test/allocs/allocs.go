// Package allocs measures heap allocations, for tests that bound them.
package allocs

import (
	"math"
	"runtime"
)

// Of returns the bytes and objects that a call of f allocates. It takes the minimum of several
// calls, which excludes cold caches and background goroutines. The test must not be parallel.
func Of(f func()) (bytes, objects uint64) {
	bytes, objects = math.MaxUint64, math.MaxUint64
	var before, after runtime.MemStats
	for range 10 {
		runtime.ReadMemStats(&before)
		f()
		runtime.ReadMemStats(&after)
		bytes = min(bytes, after.TotalAlloc-before.TotalAlloc)
		objects = min(objects, after.Mallocs-before.Mallocs)
	}
	return bytes, objects
}
