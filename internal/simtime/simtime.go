// Package simtime lets a test skip time in running processes, so that years pass in minutes.
//
// HANGAR_TEST_SKIP_FILE names a file that holds the total time skipped so far, such as "720h". The
// test replaces it atomically, and only with a larger value. A skip is uptime, not a clock error: it
// advances the wall clock and the monotonic clock together. Without the variable, this package is
// equivalent to package time.
//
// A skip expires objects and retention periods, and the clock guard accepts it. So the file must hold a
// valid time, such as "0s", when the process starts: a variable that a finished test has left in a
// shell has no effect, even if another user creates the file later.
//
// Use it for dates, ages and the schedules of jobs. Timeouts and latencies use package time, so that
// a skip fails no request. Never compare a time from one package with a time from the other.
package simtime

import (
	"context"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Variable is the environment variable that names the file.
const Variable = "HANGAR_TEST_SKIP_FILE"

const (
	// pollInterval is how soon an idle process notices a skip.
	pollInterval = 50 * time.Millisecond
	// maxCacheAge is how long a process uses the file's value without reading it again. It also waits
	// this long before it applies a skip, so that no peer can answer it with the time before the skip.
	maxCacheAge = 10 * time.Millisecond
)

// process returns the clock of this process, or nil outside tests.
var process = sync.OnceValue(func() *clock {
	path := os.Getenv(Variable)
	c := newClock()
	if path == "" || !c.load(path) {
		return nil
	}

	c.path = path
	go func() {
		for range time.Tick(pollInterval) {
			c.refresh()
		}
	}()
	return c
})

// Enabled reports whether a test may skip time in this process.
func Enabled() bool { return process() != nil }

// Skipped returns the total time skipped so far.
func Skipped() time.Duration {
	if c := process(); c != nil {
		c.refresh()
		return c.state.Load().skipped
	}
	return 0
}

// Now is time.Now plus the skipped time.
func Now() time.Time { return time.Now().Add(Skipped()) }

// Since is time.Since for a time from Now.
func Since(t time.Time) time.Duration { return Now().Sub(t) }

// Until is time.Until for a time from Now.
func Until(t time.Time) time.Duration { return t.Sub(Now()) }

// After is time.After, except that skipped time counts too.
func After(d time.Duration) <-chan time.Time {
	if !Enabled() {
		return time.After(d)
	}

	fired := make(chan time.Time, 1)
	ctx, cancel := Interrupt(context.Background(), Now().Add(d))
	context.AfterFunc(ctx, func() {
		cancel()
		fired <- Now()
	})
	return fired
}

// Shorten returns the real duration of a pause that only throttles a job.
func Shorten(pause time.Duration) time.Duration {
	if Enabled() {
		return pause / 1000
	}
	return pause
}

// Interrupt returns a context that also ends when a skip reaches end. It shortens a pause that has its
// own timer.
func Interrupt(ctx context.Context, end time.Time) (context.Context, context.CancelFunc) {
	if c := process(); c != nil {
		return c.interrupt(ctx, end)
	}
	return ctx, func() {}
}

// clock follows the file. It is safe for concurrent use.
type clock struct {
	path  string
	state atomic.Pointer[state] // replaced under mu

	mu     sync.Mutex
	loaded time.Time // guarded by mu
}

type state struct {
	skipped  time.Duration
	outdated chan struct{} // closed by the next skip
}

func newClock() *clock {
	c := &clock{}
	c.state.Store(&state{outdated: make(chan struct{})})
	return c
}

func (c *clock) refresh() {
	c.mu.Lock()
	defer c.mu.Unlock()

	if time.Since(c.loaded) >= maxCacheAge {
		c.loaded = time.Now()
		c.load(c.path)
	}
}

// load reports whether the file is valid, and otherwise keeps the last value.
func (c *clock) load(path string) bool {
	text, err := os.ReadFile(path)
	if err != nil {
		return false
	}

	skipped, err := time.ParseDuration(strings.TrimSpace(string(text)))
	if err == nil && skipped > c.state.Load().skipped {
		time.Sleep(maxCacheAge)
		previous := c.state.Swap(&state{skipped, make(chan struct{})})
		close(previous.outdated)
	}
	return err == nil
}

func (c *clock) interrupt(ctx context.Context, end time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for {
			s := c.state.Load()
			select {
			case <-s.outdated:
			case <-time.After(time.Until(end.Add(-s.skipped))):
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}
