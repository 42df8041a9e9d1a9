package rpctest

import (
	"runtime"
	"testing"
	"testing/synctest"

	"hangar.example/hangar.git/internal/test/race"
)

// OnFakeClock runs a test and its NATS servers on the clock of testing/synctest, which advances
// only while all goroutines wait. A short timeout then cannot expire because the machine is busy.
//
// The NATS libraries keep timers in a sync.Pool, and synctest forbids the use of a timer on another
// clock. The pools are therefore emptied before and after the test, and no parallel test may run.
func OnFakeClock(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if race.Enabled() {
		// All timers of a fake clock share one context of the race detector, which crashes if two
		// of them fire on different threads at once: https://go.dev/issue/78156.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	emptyPools()
	defer emptyPools()
	synctest.Test(t, test)
}

// emptyPools needs two collections, because the first only moves pooled values to a victim cache.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}
