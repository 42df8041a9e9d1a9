package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/patience"
)

const (
	// longRequest is the age from which a stopping gateway waits for a request as a transfer. Younger
	// ones do not count, because a steady stream of them would never let it stop.
	longRequest = time.Second
	// drainPoll is the interval at which it counts the transfers, and drainReport that of its log lines.
	drainPoll, drainReport = 100 * time.Millisecond, 10 * time.Second
)

// Drain fails /health, and returns once load balancers have had time to notice and the long transfers
// have finished. The gateway serves all the while and stays a member of the cluster, so that barriers
// still wait for its writes. Call it after Ready is closed.
func (g *Gateway) Drain(ctx context.Context) error {
	// The balancer of the Compose cluster looks for this text.
	g.deps.Telemetry.Health.Register("s3", func(context.Context) error { return errors.New("about to stop") })
	if g.cfg.Drain > 0 {
		g.deps.Telemetry.Logger.InfoContext(ctx, "about to stop: draining traffic from load balancers", "for", g.cfg.Drain)
	}
	if err := patience.Sleep(ctx, g.cfg.Drain); err != nil || g.cfg.DrainTimeout == 0 {
		return err
	}

	g.endStreams()
	g.awaitTransfers(ctx)
	return ctx.Err()
}

// awaitTransfers returns once no long request runs, or after the drain timeout.
func (g *Gateway) awaitTransfers(ctx context.Context) {
	log := g.deps.Telemetry.Logger
	deadline := time.Now().Add(g.cfg.DrainTimeout)
	reports := rate.Sometimes{Interval: drainReport}

	err := patience.Retry{Delay: drainPoll, Within: g.cfg.DrainTimeout}.Do(ctx, func() error {
		transfers := 0
		for _, s := range g.servers {
			transfers += s.RunningFor(longRequest)
		}
		if transfers == 0 {
			return nil
		}

		reports.Do(func() {
			log.InfoContext(ctx, "draining: waiting for transfers", "transfers", transfers, "timeout", time.Until(deadline).Round(time.Second).String())
		})
		return fmt.Errorf("transfers still running: %d", transfers)
	})
	if err != nil {
		log.WarnContext(ctx, "draining: HANGAR_S3_DRAIN_TIMEOUT has passed", "error", err)
	}
}

// endStreams ends the responses that never finish by themselves: mc admin trace and mc watch.
func (g *Gateway) endStreams() {
	g.trace.End()
	g.watch.End()
}
