// Package faultsweep runs a test scenario once for each fault at each of its storage operations.
//
// The scenario wraps its storage so that every operation calls Injector.At and acts out the returned
// fault. It then runs the job, runs what cron or the printed advice would run next, and compares the
// result with a model.
package faultsweep

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
)

// Fault is something that goes wrong at a storage operation.
type Fault string

// The faults.
const (
	None        Fault = ""
	Kill        Fault = "kill" // neither this operation nor any later one takes effect
	IOError     Fault = "EIO"
	NoSpace     Fault = "ENOSPC"
	FlippedByte Fault = "flipped byte"
	MissingFile Fault = "missing file"
	Unavailable Fault = "503"
	SecondRun   Fault = "second run" // another run starts while this operation waits
)

// Injector injects one fault at one operation. It is safe for concurrent use.
type Injector struct {
	// Fault is the fault of this run. It is None in the first run, which discovers the operations.
	Fault Fault
	at    string

	mu     sync.Mutex
	calls  map[string]int     // by operation; guarded by mu
	points map[Fault][]string // where each fault can occur; guarded by mu
	fired  bool               // guarded by mu
}

func newInjector(f Fault, at string) *Injector {
	return &Injector{Fault: f, at: at, calls: map[string]int{}, points: map[Fault][]string{}}
}

// At announces an operation with the faults that it can suffer, and returns the fault to act out.
// Calls with the same name are numbered. Each run must make the same calls, in any order, so a name
// must not contain random ids. After a Kill, every call returns Kill.
func (in *Injector) At(operation string, possible ...Fault) Fault {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.calls[operation]++
	point := fmt.Sprintf("%s %d", operation, in.calls[operation])
	for _, f := range possible {
		in.points[f] = append(in.points[f], point)
	}
	if point == in.at || in.fired && in.Fault == Kill {
		in.fired = true
		return in.Fault
	}
	return None
}

// Run runs the scenario without a fault, and then once for each fault at each operation. If sample
// is positive, each fault is injected at only that many operations, evenly spread.
func Run(t *testing.T, sample int, scenario func(*testing.T, *Injector)) {
	t.Helper()
	clean := newInjector(None, "")
	scenario(t, clean)
	if t.Failed() || len(clean.points) == 0 {
		t.Fatal("without a fault, the scenario must pass and announce its operations")
	}

	faults := slices.Sorted(maps.Keys(clean.points))
	for offset, f := range faults {
		points := slices.Sorted(slices.Values(clean.points[f]))
		n := len(points)
		if sample > 0 {
			n = min(n, sample)
		}

		for i := range n {
			// The offset makes the samples of different faults hit different operations.
			in := newInjector(f, points[(i*len(faults)+offset)*len(points)/(n*len(faults))])
			t.Run(fmt.Sprintf("%s at %s", f, in.at), func(t *testing.T) {
				scenario(t, in)
				if !in.fired {
					t.Error("the scenario did not reach the operation")
				}
			})
		}
	}
}
