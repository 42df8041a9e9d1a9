package gateway

import (
	"context"
	"fmt"
	"time"
)

// stopMargin is the time that the parts of a process have to stop, beyond the configured waits.
const stopMargin = 2 * time.Minute

// limitStop calls run, but returns an error without it if it hangs after ctx has ended. The process then
// exits. Its supervisor cannot do that in time, because it must allow for the longest drain. run closes
// the channel drained when it no longer waits for transfers.
func limitStop(ctx context.Context, cfg Config, run func(drained chan<- struct{}) error) error {
	drained, result := make(chan struct{}), make(chan error, 1)
	go func() { result <- run(drained) }()

	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}

	select {
	case err := <-result:
		return err
	case <-drained:
	case <-time.After(cfg.Drain + cfg.DrainTimeout):
	}

	select {
	case err := <-result:
		return err
	case <-time.After(cfg.Grace + stopMargin):
		return fmt.Errorf("the gateway hangs: it has not stopped within %s after draining", cfg.Grace+stopMargin)
	}
}
