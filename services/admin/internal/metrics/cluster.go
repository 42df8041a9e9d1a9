// Package metrics exports the state of the cluster, layout changes and event deliveries to Prometheus.
package metrics

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Cluster shows the cluster as this admin process sees it: all of them
// see the same within a few seconds.
type Cluster struct{ Ops *controlplane.Plane }

var (
	nodeLabels      = []string{"id", "service", "zone"}
	descProblems    = clusterDesc("problems", "Current problems by severity: critical, error or warning.", "severity")
	descProblem     = clusterDesc("problem_start_timestamp_seconds", "When a current problem began, in Unix seconds.", "name", "subject", "severity")
	descHealthy     = clusterDesc("healthy", "1 while all storage nodes are up and writable and all replicas are reachable, else 0.")
	descAvailable   = clusterDesc("available", "1 while every partition has a quorum of writable nodes, else 0.")
	descKnown       = clusterDesc("known_nodes", "Nodes that have a role or were seen in the last ten minutes.")
	descConnected   = clusterDesc("connected_nodes", "Nodes that are up.")
	descStorage     = clusterDesc("storage_nodes", "Nodes that have a role in the layout.")
	descStorageOK   = clusterDesc("storage_nodes_ok", "Nodes that have a role, are up and accept writes.")
	descPartitions  = clusterDesc("partitions", "Partitions of the layout.")
	descQuorum      = clusterDesc("partitions_quorum", "Partitions with a quorum of writable nodes.")
	descAllOK       = clusterDesc("partitions_all_ok", "Partitions with all replicas up and writable.")
	descFactor      = clusterDesc("replication_factor", "Replication factor of the cluster.")
	descLate        = clusterDesc("barrier_timeouts_total", "Changes of the control state through this process that some other process had not applied in time.")
	descNodeInfo    = clusterDesc("node_info", "1, with the host name of the node.", "id", "service", "zone", "hostname")
	descNodeUp      = clusterDesc("node_up", "1 while the node is up, else 0.", nodeLabels...)
	descNodeFailing = clusterDesc("node_failing", "1 while the node reports that its disk is not writable, else 0.", nodeLabels...)
	descNodeSilent  = clusterDesc("node_silent_seconds", "Time since the node was last seen.", nodeLabels...)
	descNodeFree    = clusterDesc("node_disk_free_bytes", "Free space on the node's data file system.", nodeLabels...)
	descNodeSize    = clusterDesc("node_disk_size_bytes", "Size of the node's data file system.", nodeLabels...)
)

func clusterDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_cluster_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (Cluster) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descProblems, descProblem, descHealthy, descAvailable, descKnown, descConnected, descStorage, descStorageOK, descPartitions, descQuorum,
		descAllOK, descFactor, descLate, descNodeInfo, descNodeUp, descNodeFailing, descNodeSilent, descNodeFree, descNodeSize,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (m Cluster) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	m.Ops.Fleet.Refresh(context.Background(), fleet.Recent) // which ends
	is := map[bool]float64{true: 1}
	h := m.Ops.Problems.Health()
	counts := map[string]float64{adminv2.SeverityCritical: 0, adminv2.SeverityError: 0, adminv2.SeverityWarning: 0}
	for _, p := range h.Problems {
		counts[p.Severity]++
		gauge(descProblem, float64(p.Since.Unix()), p.Name, p.Subject, p.Severity)
	}
	for severity, n := range counts {
		gauge(descProblems, n, severity)
	}
	gauge(descHealthy, is[h.Status == problems.Healthy])
	gauge(descAvailable, is[h.Status != problems.Unavailable])
	gauge(descKnown, float64(h.KnownNodes))
	gauge(descConnected, float64(h.ConnectedNodes))
	gauge(descStorage, float64(h.StorageNodes))
	gauge(descStorageOK, float64(h.StorageNodesOK))
	gauge(descPartitions, float64(h.Partitions))
	gauge(descQuorum, float64(h.PartitionsQuorum))
	gauge(descAllOK, float64(h.PartitionsAllOK))
	gauge(descFactor, float64(m.Ops.View().Copies()))
	to <- prometheus.MustNewConstMetric(descLate, prometheus.CounterValue, float64(m.Ops.Late()))
	for _, n := range m.Ops.Fleet.Cached() {
		labels := []string{n.ID.String(), n.Service, n.Zone}
		gauge(descNodeInfo, 1, append(labels, n.Hostname)...)
		gauge(descNodeUp, is[n.Up], labels...)
		gauge(descNodeFailing, is[n.Failing != ""], labels...)
		gauge(descNodeSilent, time.Since(n.LastSeen).Seconds(), labels...)
		if n.TotalBytes > 0 {
			gauge(descNodeFree, float64(n.AvailableBytes), labels...)
			gauge(descNodeSize, float64(n.TotalBytes), labels...)
		}
	}
}
