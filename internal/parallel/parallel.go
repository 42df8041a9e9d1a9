// Package parallel runs the iterations of a loop concurrently.
package parallel

import (
	"sync"
	"sync/atomic"
)

// For calls f with every index below n, on at most the given number of goroutines, and waits for
// all calls. Goroutines are reused, so a loop whose calls rarely block costs little more than a
// sequential one.
func For(workers, n int, f func(i int)) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1); i <= int64(n); i = next.Add(1) {
			f(int(i - 1))
		}
	}

	var running sync.WaitGroup
	for range min(workers, n) - 1 {
		running.Go(work)
	}
	work()
	running.Wait()
}
