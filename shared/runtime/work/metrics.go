package work

import (
	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// metrics reads the workers of a Set once per scrape.
type metrics struct {
	set                                                            *Set
	jobs                                                           jobMetrics
	state, errors, row, queue, failures, busy, rested, tranquility *prometheus.Desc
}

func newMetrics(service string, s *Set) *metrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(prometheus.BuildFQName("hangar", "worker", name), help,
			append([]string{"worker"}, labels...), prometheus.Labels{"service": service})
	}
	return &metrics{
		set:         s,
		jobs:        newJobMetrics(service),
		state:       desc("state", "1 for the current state of a background worker.", "state"),
		errors:      desc("errors_total", "Failed steps of a background worker."),
		row:         desc("consecutive_errors", "Consecutive failed steps of a background worker."),
		queue:       desc("queue_length", "Queue length of a background worker."),
		failures:    desc("persistent_errors", "Failed items that a background worker will retry."),
		busy:        desc("busy_seconds_total", "Time that a background worker spent working."),
		rested:      desc("rest_seconds_total", "Time that a background worker slept to leave capacity for requests."),
		tranquility: desc("tranquility_ratio", "Tranquility of a background worker: sleep time as a multiple of work time."),
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	m.jobs.describe(out)
	for _, d := range []*prometheus.Desc{m.state, m.errors, m.row, m.queue, m.failures, m.busy, m.rested, m.tranquility} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	m.jobs.collect(out, m.set.Jobs())
	for _, w := range m.set.all() {
		s := w.Status()
		put := func(d *prometheus.Desc, kind prometheus.ValueType, v float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, kind, v, append([]string{s.Name}, labels...)...)
		}
		for _, state := range []nodeapi.WorkerState{nodeapi.Busy, nodeapi.Throttled, nodeapi.Idle, nodeapi.Done} {
			is := 0.0
			if s.State == state {
				is = 1
			}
			put(m.state, prometheus.GaugeValue, is, string(state))
		}
		busy, rested := w.times()
		put(m.busy, prometheus.CounterValue, busy.Seconds())
		put(m.rested, prometheus.CounterValue, rested.Seconds())
		put(m.errors, prometheus.CounterValue, float64(s.Errors))
		put(m.row, prometheus.GaugeValue, float64(s.ConsecutiveErrors))
		if s.QueueLength != nil {
			put(m.queue, prometheus.GaugeValue, float64(*s.QueueLength))
		}
		if s.PersistentErrors != nil {
			put(m.failures, prometheus.GaugeValue, float64(*s.PersistentErrors))
		}
		if s.Tranquility != nil {
			put(m.tranquility, prometheus.GaugeValue, w.ratio())
		}
	}
}
