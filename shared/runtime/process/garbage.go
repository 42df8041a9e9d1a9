package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// leastGarbage is how much may be allocated between two collections at least.
const leastGarbage = 10 << 20

// paceCollector sets the collector's percentage after each collection until ctx ends, unless
// GOGC does. Go lets the heap double, but most of this heap are blocks and tables without
// pointers: a collection does not read them, so they are no reason to collect less often.
func paceCollector(ctx context.Context) {
	if os.Getenv("GOGC") != "" || ctx.Err() != nil {
		return
	}
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(heap)
	debug.SetGCPercent(garbagePercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()))
	runtime.AddCleanup(new(*int), paceCollector, ctx) // which the next collection finds dead
}

// garbagePercent allows twice as much garbage as a collection has to read, and never more than
// Go's default does.
func garbagePercent(live, scanned uint64) int {
	return int(min(max(100*max(2*scanned, leastGarbage)/max(live, 1), 1), 100))
}
