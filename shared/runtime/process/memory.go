package process

import (
	"context"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

const (
	// minHeadroom is the least room that the memory limit leaves above the live heap.
	minHeadroom = 32 << 20
	// limitInterval is how often the memory limit is recomputed.
	limitInterval = 10 * time.Second
)

// limited is true while a call of LimitMemory is in effect.
var limited atomic.Bool

// LimitMemory maintains the Go runtime's soft memory limit until ctx ends, unless GOMEMLIMIT is
// set. The limit is normally the given number of bytes. The limit is lowered if little memory is
// available, and raised if the live heap is larger. A soft limit makes the collector run more
// often, and never fails an allocation. Only the first call in a process has an effect.
func LimitMemory(ctx context.Context, most int64) {
	if os.Getenv("GOMEMLIMIT") != "" || !limited.CompareAndSwap(false, true) {
		return
	}
	available := int64(math.MaxInt64)
	if runtime.GOOS == "linux" {
		available = availableMemory(os.DirFS("/"))
	}
	debug.SetMemoryLimit(memoryLimit(available, most, 0))
	go func() {
		defer limited.Store(false)
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for patience.Sleep(ctx, limitInterval) == nil {
			metrics.Read(live)
			debug.SetMemoryLimit(memoryLimit(available, most, int64(live[0].Value.Uint64())))
		}
	}()
}

// memoryLimit returns the requested limit, raised if the live heap needs more: a limit below the
// live heap would keep the garbage collector running. The result never exceeds five eighths of the
// available memory. The remaining three eighths are left for memory that Go does not count, such as
// mapped files.
func memoryLimit(available, most, live int64) int64 {
	return min(max(most, live+live/8+minHeadroom), available/8*5)
}

// availableMemory returns the lowest of the machine's memory and the limits of the process's cgroup
// and its ancestors. It reads the Linux /proc and /sys files under root.
func availableMemory(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	read := func(name string) string {
		b, err := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
		if err != nil {
			return "" // an unreadable file sets no limit
		}
		return string(b)
	}

	atMost := func(number string, unit int64) {
		// "max" means no limit. A limit of 0 is ignored too, because no process could run in such a
		// cgroup.
		if n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64); err == nil && n > 0 {
			limit = min(limit, n*unit)
		}
	}

	if _, total, found := strings.Cut(read("/proc/meminfo"), "MemTotal:"); found {
		kilobytes, _, _ := strings.Cut(total, "kB")
		atMost(kilobytes, 1<<10)
	}

	for line := range strings.Lines(read("/proc/self/cgroup")) {
		// Each line is number:controllers:path. In cgroup v2, the controllers field is empty.
		of := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(of) < 3 {
			continue
		}

		mount, file := "/sys/fs/cgroup", "memory.max"
		if of[1] != "" {
			if !strings.Contains(","+of[1]+",", ",memory,") {
				continue
			}
			mount, file = "/sys/fs/cgroup/memory", "memory.limit_in_bytes"
		}

		for group := path.Join("/", of[2]); ; group = path.Dir(group) {
			atMost(read(path.Join(mount, group, file)), 1)
			if group == "/" {
				break
			}
		}
	}
	return limit
}
