package replicator

import "github.com/prometheus/client_golang/prometheus"

// Metrics exports this process's bucket replication counters for each target.
type Metrics struct{ *Replicator }

var (
	descCopied   = replicationDesc("copied_versions_total", "Versions that this process has copied to the target.")
	descSent     = replicationDesc("sent_bytes_total", "Bytes of content that this process has sent to the target, repetitions included.")
	descFailures = replicationDesc("failures_total", "Failed attempts of this process to reach the target or to copy a version.")
)

func replicationDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_replication_"+name, help, []string{"target"}, nil)
}

// Describe implements prometheus.Collector.
func (Metrics) Describe(to chan<- *prometheus.Desc) {
	to <- descCopied
	to <- descSent
	to <- descFailures
}

// Collect implements prometheus.Collector.
func (m Metrics) Collect(to chan<- prometheus.Metric) {
	for target, c := range m.Counts() {
		to <- prometheus.MustNewConstMetric(descCopied, prometheus.CounterValue, float64(c.Versions), target)
		to <- prometheus.MustNewConstMetric(descSent, prometheus.CounterValue, float64(c.Bytes), target)
		to <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, float64(c.Failures), target)
	}
}
