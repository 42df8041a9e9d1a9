package process

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// WhileConnected runs a step of the startup, with a timeout. If the connection to NATS is lost
// meanwhile, it waits for NATS and repeats the step. Even a success is repeated, because a step may
// conclude from silence that no other process objects.
func (p *Process) WhileConnected(ctx context.Context, timeout time.Duration, step func(context.Context) error) error {
	nc := p.Conn.NATS()
	for {
		for nc.IsReconnecting() {
			if err := patience.Sleep(ctx, pollInterval); err != nil {
				return err
			}
		}

		reconnects := nc.Stats().Reconnects
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err := step(attempt)
		cancel()
		if nc.IsClosed() || nc.IsConnected() && nc.Stats().Reconnects == reconnects {
			return err
		}
		p.Telemetry.Logger.WarnContext(ctx, "lost NATS during startup; the startup continues when it is back")
	}
}
