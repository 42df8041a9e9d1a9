package rpctest

import (
	"sync"
	"testing"
	"time"
)

// With several threads, this test crashes the race detector of Go 1.26.
func TestManyGoroutinesReceiveFromExpiredTimers(t *testing.T) {
	OnFakeClock(t, func(t *testing.T) {
		now := time.Now()
		var receiving sync.WaitGroup
		for range 4 {
			receiving.Go(func() {
				for range 20_000 {
					if got := <-time.After(0); !got.Equal(now) {
						t.Errorf("a timer fired at %v, want %v", got, now)
						return
					}
				}
			})
		}
		receiving.Wait()
	})
}
