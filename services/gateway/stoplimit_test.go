package gateway

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestHangingStopIsLimited(t *testing.T) {
	const never = 1000 * time.Hour
	cfg := Config{DrainTimeout: time.Hour, Grace: 20 * time.Second}
	for name, c := range map[string]struct {
		drain, stop, want time.Duration
		hangs             bool
	}{
		"a long transfer":       {drain: 50 * time.Minute, stop: time.Second, want: 50*time.Minute + time.Second},
		"hangs after its drain": {drain: time.Second, stop: never, want: 141 * time.Second, hangs: true},
		"hangs in its drain":    {drain: never, want: time.Hour + 140*time.Second, hangs: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			start := time.Now()
			err := limitStop(ctx, cfg, func(drained chan<- struct{}) error {
				time.Sleep(c.drain)
				close(drained)
				time.Sleep(c.stop)
				return nil
			})
			if took := time.Since(start); took != c.want || (err != nil) != c.hangs {
				t.Errorf("%s: got error %v after %s, want an error: %t, after %s", name, err, took, c.hangs, c.want)
			}
			time.Sleep(2 * never) // ends the goroutine
		})
	}
}
