package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/metrics"
	"hangar.example/hangar.git/services/admin/internal/notify"
	"hangar.example/hangar.git/services/admin/internal/unknowntargets"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// setUpEvents creates the event sender if this process has any event targets. It also registers the
// warnings and metrics for event targets that are configured in no process.
func (s *Service) setUpEvents() error {
	targets, audited, err := s.cfg.targets()
	if err != nil || s.deps.Rows == nil {
		return err
	}

	unknown := &unknowntargets.Monitor{Mirror: s.deps.Mirror, Fleet: s.fleet, Rows: s.deps.Rows, Own: s.Targets}
	warnings := unknown.Warnings
	if len(targets) > 0 {
		s.notify = notify.New(notify.Options{
			Rows: s.deps.Rows, View: s.deps.Mirror.View, Updated: s.deps.Mirror.Updated, Targets: targets, Audit: audited, Log: s.deps.Log,
			Mine: func(ctx context.Context, t ...setting.Target) bool { return s.ops.Notifications.Sends(ctx, t...) },
		})
		warnings = func() []string { return append(s.notify.Warnings(), unknown.Warnings()...) }
		s.deps.Registry.MustRegister(metrics.Events{Sender: s.notify})
	}

	s.deps.Registry.MustRegister(unknown)
	s.deps.Warn("events", warnings)
	return nil
}

// Targets returns the event targets that this process can send to.
func (s *Service) Targets() []string {
	if s.notify == nil {
		return nil
	}
	return s.notify.Known()
}

// FailingRoutes describes the event deliveries of this process that fail, for nodeapi.Status.
func (s *Service) FailingRoutes() map[string]string {
	if s.notify == nil {
		return map[string]string{}
	}
	return s.notify.FailingRoutes()
}

// SendEvents wakes the event sender for a bucket, if this process has a sender. It does not block.
func (s *Service) SendEvents(b object.BucketID) {
	if s.notify != nil {
		s.notify.Wake(b)
	}
}
