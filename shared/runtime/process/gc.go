package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// gcTuner aims for at least minGarbage bytes of allocations and at least minGCInterval between two
// garbage collections.
const (
	minGarbage    = 4 << 20
	minGCInterval = 500 * time.Millisecond
)

// gcTuner sets the GC percentage after each collection. By default Go lets the heap double. Most of
// Hangar's heap is blocks and database tables without pointers, which a collection does not scan,
// so collecting more often is cheap.
type gcTuner struct {
	mu sync.Mutex
	// The time and the allocation counter at the last tuning; guarded by mu.
	at        time.Time
	allocated uint64
	// retune triggers another tuning if a burst of allocations has postponed the next garbage
	// collection. Badger allocates about 35 MiB at once to flush a table. Guarded by mu.
	retune *time.Timer
}

// tuneAfterEachGC sets the GC percentage now and after every collection until ctx ends, unless GOGC
// is set.
func (p *gcTuner) tuneAfterEachGC(ctx context.Context) {
	if os.Getenv("GOGC") != "" || ctx.Err() != nil {
		return
	}
	p.tune(ctx)
	runtime.AddCleanup(new(*int), p.tuneAfterEachGC, ctx) // runs after the next collection
}

// tune sets the GC percentage from the heap size and the allocation rate since the last call.
func (p *gcTuner) tune(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if ctx.Err() != nil {
		return
	}
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(heap)
	live := heap[0].Value.Uint64()
	scanned := heap[1].Value.Uint64()
	allocated := heap[2].Value.Uint64()
	perSecond := float64(allocated-p.allocated) / max(time.Since(p.at), time.Millisecond).Seconds()
	p.at = time.Now()
	p.allocated = allocated
	percent := garbagePercent(live, scanned, perSecond)
	debug.SetGCPercent(percent)
	if p.retune != nil {
		p.retune.Stop()
	}

	if percent > garbagePercent(live, scanned, 0) {
		p.retune = time.AfterFunc(2*minGCInterval, func() { p.tune(ctx) })
	}
}

// garbagePercent returns a GC percentage that allows twice as much garbage as a collection scans.
// The percentage is higher at a high allocation rate, but never exceeds Go's default.
func garbagePercent(live, scanned uint64, perSecond float64) int {
	garbage := max(2*scanned, minGarbage, uint64(perSecond*minGCInterval.Seconds()))
	return int(min(max(100*garbage/max(live, 1), 1), 100))
}
