package gateway

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/gateway/internal/replicator"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

func (g *Gateway) newReplicator() *replicator.Replicator {
	return replicator.New(replicator.Options{
		Rows: g.deps.Rows, View: func() replicator.Directory { return g.deps.View() }, Log: g.deps.Telemetry.Logger,
		Cluster: func() catalog.Cluster { return g.deps.View().Cluster }, Worker: g.workers.replication, Jobs: g.workers.Set,
	})
}

func (g *Gateway) replicationStatus(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, r *catalog.Remote) (replication.Status, error) {
	return replication.Route{Rows: scope.Bind(g.deps.Rows), Bucket: b.ID, Target: r.ID}.Status(ctx, r.Round)
}

// replicationMetrics exports this process's bucket replication counters for each target.
type replicationMetrics struct{ *replicator.Replicator }

var (
	descCopied   = replicationDesc("copied_versions_total", "Versions that this process has copied to the target.")
	descSent     = replicationDesc("sent_bytes_total", "Bytes of content that this process has sent to the target, repetitions included.")
	descFailures = replicationDesc("failures_total", "Failed attempts of this process to reach the target or to copy a version.")
)

func replicationDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_replication_"+name, help, []string{"target"}, nil)
}

// Describe implements prometheus.Collector.
func (replicationMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- descCopied
	to <- descSent
	to <- descFailures
}

// Collect implements prometheus.Collector.
func (m replicationMetrics) Collect(to chan<- prometheus.Metric) {
	for target, c := range m.Counts() {
		to <- prometheus.MustNewConstMetric(descCopied, prometheus.CounterValue, float64(c.Versions), target)
		to <- prometheus.MustNewConstMetric(descSent, prometheus.CounterValue, float64(c.Bytes), target)
		to <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, float64(c.Failures), target)
	}
}
