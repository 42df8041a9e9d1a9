// Package certrenewal runs the renewal of ACME certificates as registered periodic jobs.
package certrenewal

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/cluster/acmecert"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Start repeats the jobs until the group stops. The set may be nil.
func Start(g *lifecycle.Group, set *work.Set, jobs []acmecert.Job) {
	for _, job := range jobs {
		g.Go("certificates", func(ctx context.Context) error {
			var pause time.Duration
			when := work.Schedule{Period: job.Period, Prompt: true, Pause: func(time.Duration) time.Duration { return pause }}

			return set.Repeat(ctx, "acme-certificate", when, func(ctx context.Context) (err error) {
				pause, err = job.Refresh(ctx)
				return err
			})
		})
	}
}
