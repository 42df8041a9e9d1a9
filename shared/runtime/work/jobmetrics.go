package work

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// jobMetrics exports the JobStatus of the periodic jobs.
type jobMetrics struct {
	period, progress, completion, failures *prometheus.Desc
}

func newJobMetrics(service string) jobMetrics {
	desc := func(name, help string) *prometheus.Desc {
		// Prometheus reserves the label "job" for the scrape target.
		return prometheus.NewDesc("hangar_job_"+name, help, []string{"name"}, prometheus.Labels{"service": service})
	}
	return jobMetrics{
		period:     desc("period_seconds", "Regular time between two runs of a periodic job."),
		progress:   desc("last_progress_timestamp_seconds", "When a periodic job last finished a step, or else was started."),
		completion: desc("last_completion_timestamp_seconds", "When a periodic job last completed a run; 0 if unknown."),
		failures:   desc("consecutive_failures", "Consecutive failed runs of a periodic job."),
	}
}

func (m jobMetrics) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.period, m.progress, m.completion, m.failures} {
		out <- d
	}
}

// collect reports, of the jobs that share a name, the one with the oldest progress.
func (m jobMetrics) collect(out chan<- prometheus.Metric, jobs []JobStatus) {
	slices.SortFunc(jobs, func(a, b JobStatus) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.LastProgress.Compare(b.LastProgress))
	})

	for _, j := range slices.CompactFunc(jobs, func(a, b JobStatus) bool { return a.Name == b.Name }) {
		if j.Period == 0 {
			continue
		}

		put := func(d *prometheus.Desc, v float64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, j.Name)
		}
		put(m.period, j.Period.Seconds())
		put(m.progress, float64(j.LastProgress.Unix()))
		put(m.completion, float64(max(0, j.LastCompleted.Unix())))
		put(m.failures, float64(j.Failures))
	}
}
