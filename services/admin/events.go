package admin

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/notify"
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

	unknown := &unknownTargets{s: s}
	warnings := unknown.warnings
	if len(targets) > 0 {
		s.notify = notify.New(notify.Options{
			Rows: s.deps.Rows, View: s.deps.Mirror.View, Updated: s.deps.Mirror.Updated, Targets: targets, Audit: audited, Log: s.deps.Log,
			Mine: func(ctx context.Context, t ...setting.Target) bool { return s.ops.Notifications.Sends(ctx, t...) },
		})
		warnings = func() []string { return append(s.notify.Warnings(), unknown.warnings()...) }
		s.deps.Registry.MustRegister(eventMetrics{s.notify})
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

// eventMetrics exports the event sender's counters for each target.
type eventMetrics struct{ *notify.Sender }

var (
	descEventsSent    = eventsDesc("sent_total", "Events that this process delivered to the target.")
	descEventsFailed  = eventsDesc("failures_total", "Failed attempts to deliver an event to the target.")
	descEventsGaps    = eventsDesc("gaps_total", "Times that events were dropped because too many were queued for the target.")
	descEventsWaiting = eventsDesc("waiting", "Events that are queued because delivery to the target fails.")
)

func eventsDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_events_"+name, help, []string{"target"}, nil)
}

// Describe implements prometheus.Collector.
func (eventMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- descEventsSent
	to <- descEventsFailed
	to <- descEventsGaps
	to <- descEventsWaiting
}

// Collect implements prometheus.Collector.
func (m eventMetrics) Collect(to chan<- prometheus.Metric) {
	for t, c := range m.Counts() {
		to <- prometheus.MustNewConstMetric(descEventsSent, prometheus.CounterValue, float64(c.Sent), t.String())
		to <- prometheus.MustNewConstMetric(descEventsFailed, prometheus.CounterValue, float64(c.Failed), t.String())
		to <- prometheus.MustNewConstMetric(descEventsGaps, prometheus.CounterValue, float64(c.Gaps), t.String())
		to <- prometheus.MustNewConstMetric(descEventsWaiting, prometheus.GaugeValue, float64(c.Waiting), t.String())
	}
}
