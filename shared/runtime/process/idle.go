package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

const (
	// A process is idle while it allocates less than idleBytes per idleCheckInterval.
	idleBytes         = 2 << 20
	idleCheckInterval = 10 * time.Second
	// startupTime is the time after which most startup code has run.
	startupTime = 2 * time.Second
)

// SaveMemory minimizes the memory use of the process until ctx ends. It collects garbage earlier,
// and returns memory to the operating system when the process becomes idle. Call it once, at
// startup.
func SaveMemory(ctx context.Context) {
	runtime.MemProfileRate = 0 // the heap profile costs memory; HANGAR_PPROF enables it again
	new(gcTuner).tuneAfterEachGC(ctx)
	go func() {
		defer time.AfterFunc(startupTime, releaseBinaryPages).Stop() // even if the process never becomes idle
		allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
		for r := (idleDetector{worked: true}); patience.Sleep(ctx, idleCheckInterval) == nil; {
			metrics.Read(allocated)
			if r.becameIdle(allocated[0].Value.Uint64()) {
				runtime.GC() // pools keep their buffers through one collection
				debug.FreeOSMemory()
				releaseBinaryPages()
			}
		}
	}()
}

// idleDetector detects the transition from busy to idle.
type idleDetector struct {
	allocated uint64 // allocation counter at the last check
	worked    bool   // whether the last interval was busy
}

// becameIdle reports whether this is the first idle interval after a busy one.
func (r *idleDetector) becameIdle(allocated uint64) bool {
	busy := allocated-r.allocated >= idleBytes
	becameIdle := r.worked && !busy
	r.allocated, r.worked = allocated, busy
	return becameIdle
}

// releaseBinaryPages drops the executable's pages from the resident set, since most pages are
// needed only at startup. The pages stay in the page cache until the kernel needs the memory, and
// are faulted in again on use.
func releaseBinaryPages() {
	if runtime.GOOS != "linux" {
		return
	}
	program, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return // a chroot without /proc
	}
	maps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	for _, m := range cleanMappings(string(maps), program) {
		m.release()
	}
}

type mapping struct{ start, end uintptr }

// cleanMappings returns the read-only mappings of a file that have no anonymous pages, given the
// text of /proc/self/smaps. The kernel can reload every page of such a mapping from the file.
func cleanMappings(smaps, file string) (found []mapping) {
	var m mapping
	for line := range strings.Lines(smaps) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}

		if from, to, isRange := strings.Cut(fields[0], "-"); isRange {
			start, err1 := strconv.ParseUint(from, 16, strconv.IntSize)
			end, err2 := strconv.ParseUint(to, 16, strconv.IntSize)
			m = mapping{}
			if err1 == nil && err2 == nil && !strings.Contains(fields[1], "w") && strings.HasSuffix(line, " "+file+"\n") {
				m = mapping{uintptr(start), uintptr(end)}
			}
		}

		if fields[0] == "Anonymous:" && fields[1] == "0" && m != (mapping{}) {
			found = append(found, m)
		}
	}
	return found
}
