package simcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

// inspectionInterval is real time. It only determines how soon a stopped clock is reported.
const inspectionInterval = 5 * time.Second

const (
	// maxAllocation is how many bytes a story may allocate within one simulated second. It ends busy loops.
	maxAllocation = 8 << 30
	stacksBytes   = 64 << 20
)

var (
	// idle matches the stack of a goroutine that cannot go on by itself, or is no part of the story.
	idle = regexp.MustCompile(`^goroutine \d+ \[(.*\(durable\)|sync\.|chan |select|sleep)|simcluster\.(allStacks|exitWithParent)`)
	// locking matches the stack of a goroutine that waits for a mutex.
	locking = regexp.MustCompile(`goroutine \d+ \[sync\.(RW)?Mutex.*synctest.*\n(.+\n){1,14}`)
)

// watchdog ends a story that would never end. It judges by the states of the goroutines and by
// simulated time, so the load of the machine does not matter.
type watchdog struct {
	evidence string
	seconds  atomic.Int64 // of simulated time
}

// tick runs in the bubble.
func (w *watchdog) tick(limit time.Duration) {
	for range limit / time.Second {
		time.Sleep(time.Second)
		w.seconds.Add(1)
	}
	w.abort(fmt.Sprintf("the story has not ended after %v of simulated time (Options.Limit)", limit), allStacks())
}

// run runs outside the bubble.
func (w *watchdog) run() {
	var before int64
	limit := allocated() + maxAllocation
	for range time.Tick(inspectionInterval) {
		if now := w.seconds.Load(); now != before {
			before = now
			limit = allocated() + maxAllocation
			continue
		}

		stacks := allStacks()
		limit += uint64(stacksBytes + len(stacks))
		if allocated() > limit {
			w.abort("the simulated clock has stopped: a goroutine is in a busy loop", stacks)
		}

		waiters := locking.FindAllString(stacks, 3)
		if len(waiters) > 0 && allIdle(stacks) {
			w.abort("the simulated clock has stopped: a sync.Mutex is held across a wait, and should be an iolock.Mutex\n"+strings.Join(waiters, "\n"), stacks)
		}
	}
}

// allIdle also counts goroutines outside the bubble, because a goroutine leaves the bubble while it
// assists the garbage collector.
func allIdle(stacks string) bool {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		if !idle.MatchString(stack) {
			return false
		}
	}
	return true
}

func (w *watchdog) abort(why, stacks string) {
	fmt.Println(why)
	if err := os.WriteFile(filepath.Join(w.evidence, "goroutines.txt"), []byte(stacks), 0o600); err != nil {
		fmt.Println(err)
	}
	os.Exit(1)
}

func allocated() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.TotalAlloc
}

func allStacks() string {
	buf := make([]byte, stacksBytes)
	return string(buf[:runtime.Stack(buf, true)])
}
