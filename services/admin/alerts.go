package admin

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin/internal/alerts"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Alerts returns the ids of the destinations to which this process can send alerts.
func (s *Service) Alerts() []string { return s.alerts.IDs() }

// watchProblems starts the jobs that update the list of problems and send alerts.
func (s *Service) watchProblems(g *lifecycle.Group) {
	list, interval := s.ops.Problems, 10*time.Minute
	if len(s.Alerts()) > 0 {
		interval = s.cfg.Alerts.Delay
	}
	s.deps.Warn("alerts", s.alerts.Warnings)
	g.Go("problems", func(ctx context.Context) error { return list.Watch(ctx, interval) })
	g.Go("alerts", func(ctx context.Context) error {
		return s.alerts.Run(ctx, alerts.Source{
			Problems: func() []adminv2.Problem { return list.Health().Problems }, Sends: list.SendsAlerts, Dir: s.deps.Dir, Log: s.deps.Log, Jobs: s.deps.Jobs,
			Standby: func() bool { return s.deps.Mirror.View().Cluster.InStandby() },
		})
	})
}
