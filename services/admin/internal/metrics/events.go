package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/notify"
)

// Events exports the event sender's counters for each target.
type Events struct{ *notify.Sender }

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
func (Events) Describe(to chan<- *prometheus.Desc) {
	to <- descEventsSent
	to <- descEventsFailed
	to <- descEventsGaps
	to <- descEventsWaiting
}

// Collect implements prometheus.Collector.
func (m Events) Collect(to chan<- prometheus.Metric) {
	for t, c := range m.Counts() {
		to <- prometheus.MustNewConstMetric(descEventsSent, prometheus.CounterValue, float64(c.Sent), t.String())
		to <- prometheus.MustNewConstMetric(descEventsFailed, prometheus.CounterValue, float64(c.Failed), t.String())
		to <- prometheus.MustNewConstMetric(descEventsGaps, prometheus.CounterValue, float64(c.Gaps), t.String())
		to <- prometheus.MustNewConstMetric(descEventsWaiting, prometheus.GaugeValue, float64(c.Waiting), t.String())
	}
}
