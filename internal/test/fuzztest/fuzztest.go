// Package fuzztest runs fuzz targets that fail when a parser's CPU time or allocation grows faster
// than its input.
//
// A fuzzer rarely produces the long, repetitive inputs that expose quadratic work, so Run builds
// each input from three fuzzed strings: a head, a unit that is repeated, and a tail.
package fuzztest

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/internal/test/race"
)

// Budget is the memory and CPU time that a parser may spend on one input. A zero field takes its
// default.
type Budget struct {
	// Alloc is the number of bytes that a parser may allocate for any input (default 1 MiB).
	// AllocPerByte is the additional allowance for each input byte (default 256). Memory that has
	// become garbage counts too.
	Alloc, AllocPerByte int64
	// CPU is the CPU time that a parser may use for any input (default 50 ms). CPUPerByte is the
	// additional allowance for each input byte (default 4 µs). Only the calling thread is measured,
	// so the machine's load does not affect the result.
	CPU, CPUPerByte time.Duration
}

// Seed is a recipe for inputs: Head, then Unit any number of times, then Tail.
type Seed struct{ Head, Unit, Tail string }

// maxRepeatedBytes bounds the repeated part of an input. Quadratic work on an input of that size
// exceeds the default budget many times over.
const maxRepeatedBytes = 128 << 10

// Run fuzzes a parser. Each seed yields two initial inputs: one with Seed.Unit once, and one with
// Seed.Unit repeated as often as fits. The parser must do its work on the calling goroutine, and
// may be called again with the same input.
func Run(f *testing.F, b Budget, seeds []Seed, parse func(t *testing.T, input []byte)) {
	f.Helper()
	for _, s := range seeds {
		for _, doublings := range []uint8{0, maxDoublings} {
			f.Add([]byte(s.Head), []byte(s.Unit), []byte(s.Tail), doublings)
		}
	}
	f.Fuzz(func(t *testing.T, head, unit, tail []byte, doublings uint8) {
		count := min(1<<(doublings%(maxDoublings+1)), maxRepeatedBytes/max(len(unit), 1))
		input := slices.Concat(head, bytes.Repeat(unit, count), tail)
		if err := b.Check(len(input), func() { parse(t, input) }); err != nil {
			t.Errorf("%.80q + %d × %.80q + %.80q: %v", head, count, unit, tail, err)
		}
	})
}

// maxDoublings is enough doublings for a repeated string of one byte to reach maxRepeatedBytes.
const maxDoublings = 17

// measurements is how many times a parser is measured before it counts as too expensive. The first
// run may fill caches and pools, and the allocation counter is shared by all goroutines.
const measurements = 3

// Check runs a function that processes an input of the given size, and returns an error if the
// function exceeds the budget.
func (b Budget) Check(size int, work func()) error {
	maxAlloc := cmp.Or(b.Alloc, 1<<20) + cmp.Or(b.AllocPerByte, 256)*int64(size)
	maxCPU := (cmp.Or(b.CPU, 50*time.Millisecond) + cmp.Or(b.CPUPerByte, 4*time.Microsecond)*time.Duration(size)) * slowdown()
	var alloc int64
	var cpu time.Duration
	for range measurements {
		if alloc, cpu = measure(work); alloc <= maxAlloc && cpu <= maxCPU {
			return nil
		}
	}
	return fmt.Errorf("%d bytes of input allocated %d bytes (at most %d) and took %v of CPU time (at most %v)", size, alloc, maxAlloc, cpu, maxCPU)
}

func measure(work func()) (alloc int64, cpu time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	allocBefore := allocated()
	cpuBefore := cputime.Thread()
	work()
	return allocated() - allocBefore, cputime.Thread() - cpuBefore
}

func allocated() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// slowdown is the factor by which instrumentation slows a parser.
func slowdown() time.Duration {
	if race.Enabled() {
		return 20
	}
	if f := flag.Lookup("test.fuzz"); f != nil && f.Value.String() != "" {
		return 5
	}
	return 1
}
