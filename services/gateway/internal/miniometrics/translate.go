// Package miniometrics exports Hangar's metrics under MinIO's names, for existing dashboards and
// alerts.
package miniometrics

import (
	"bytes"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// Bucket is the usage of one bucket.
type Bucket struct {
	Name           string
	Objects, Bytes int64
}

// metric derives one of MinIO's metrics from a metric family of Hangar.
type metric struct {
	name, help string
	kind       dto.MetricType
	from       string            // Hangar's family, whose matching series are summed
	with       map[string]string // only series with these labels
	statuses   string            // only series whose status begins with one of these digits
	by         string            // label to group by, exported as "api"
}

const (
	gauge   = dto.MetricType_GAUGE
	counter = dto.MetricType_COUNTER
)

// blockNodes selects block nodes, so that a machine with several services counts its disk once.
var blockNodes = map[string]string{"service": "blocks"}

var metrics = []metric{
	{name: "minio_cluster_capacity_raw_total_bytes", help: "Size of all disks.", kind: gauge, from: "hangar_cluster_node_disk_size_bytes", with: blockNodes},
	{name: "minio_cluster_capacity_raw_free_bytes", help: "Free space on all disks.", kind: gauge, from: "hangar_cluster_node_disk_free_bytes", with: blockNodes},
	{name: "minio_cluster_capacity_usable_total_bytes", help: "Size of all disks, divided by the replication factor.", kind: gauge, from: "hangar_cluster_node_disk_size_bytes", with: blockNodes},
	{name: "minio_cluster_capacity_usable_free_bytes", help: "Free space on all disks, divided by the replication factor.", kind: gauge, from: "hangar_cluster_node_disk_free_bytes", with: blockNodes},
	{name: "minio_cluster_health_status", help: "1 while every request can be served, else 0.", kind: gauge, from: "hangar_cluster_available"},
	{name: "minio_cluster_nodes_online_total", help: "Nodes that are up.", kind: gauge, from: "hangar_cluster_node_up", with: blockNodes},
	{name: "minio_s3_requests_total", help: "Requests by operation.", kind: counter, from: "hangar_s3_requests_total", by: "operation"},
	{name: "minio_s3_requests_errors_total", help: "Requests that ended with an error, by operation.", kind: counter, from: "hangar_s3_requests_total", statuses: "45", by: "operation"},
	{name: "minio_s3_requests_4xx_errors_total", help: "Requests refused because of the client, by operation.", kind: counter, from: "hangar_s3_requests_total", statuses: "4", by: "operation"},
	{name: "minio_s3_requests_5xx_errors_total", help: "Requests that failed in the server, by operation.", kind: counter, from: "hangar_s3_requests_total", statuses: "5", by: "operation"},
	{name: "minio_s3_requests_inflight_total", help: "Requests in progress.", kind: gauge, from: "hangar_s3_requests_active"},
	{name: "minio_s3_traffic_received_bytes", help: "Bytes received.", kind: counter, from: "hangar_s3_bytes_total", with: map[string]string{"direction": "in"}},
	{name: "minio_s3_traffic_sent_bytes", help: "Bytes sent.", kind: counter, from: "hangar_s3_bytes_total", with: map[string]string{"direction": "out"}},
	{name: "minio_node_process_starttime_seconds", help: "When the server started, in Unix seconds.", kind: gauge, from: "process_start_time_seconds"},
	{name: "minio_node_process_resident_memory_bytes", help: "Memory of the server.", kind: gauge, from: "process_resident_memory_bytes"},
	{name: "minio_node_process_cpu_total_seconds", help: "CPU time of the server.", kind: counter, from: "process_cpu_seconds_total"},
	{name: "minio_node_file_descriptor_open_total", help: "Open files.", kind: gauge, from: "process_open_fds"},
	{name: "minio_node_file_descriptor_limit_total", help: "Maximum number of open files.", kind: gauge, from: "process_max_fds"},
	{name: "minio_node_go_routine_total", help: "Goroutines.", kind: gauge, from: "go_goroutines"},
}

// Cluster translates Hangar's gathered metrics into MinIO's cluster metrics, and adds the total
// usage of all buckets.
func Cluster(gathered []*dto.MetricFamily, buckets []Bucket) []*dto.MetricFamily {
	known := make(map[string]*dto.MetricFamily, len(gathered))
	for _, f := range gathered {
		known[f.GetName()] = f
	}

	copies := max(1, sum(known["hangar_cluster_replication_factor"], metric{})[""])
	var all []*dto.MetricFamily
	for _, m := range metrics {
		if known[m.from] == nil {
			continue
		}
		f := family(m.name, m.help, m.kind)
		for label, value := range sum(known[m.from], m) {
			if strings.HasPrefix(m.name, "minio_cluster_capacity_usable") {
				value /= copies
			}
			f.Metric = append(f.Metric, newMetric(m.kind, value, "api", strings.ToLower(label)))
		}
		all = append(all, f)
	}

	total := func(name, help string, value int64) *dto.MetricFamily {
		return family(name, help, gauge, newMetric(gauge, float64(value), "", ""))
	}
	var objects, held int64
	for _, b := range buckets {
		objects, held = objects+b.Objects, held+b.Bytes
	}

	return sorted(append(all,
		total("minio_cluster_bucket_total", "Buckets.", int64(len(buckets))),
		total("minio_cluster_usage_object_total", "Objects in all buckets.", objects),
		total("minio_cluster_usage_total_bytes", "Bytes in all buckets.", held),
	))
}

// Buckets returns the usage metrics of each bucket.
func Buckets(buckets []Bucket) []*dto.MetricFamily {
	objects := family("minio_bucket_usage_object_total", "Objects in the bucket.", gauge)
	held := family("minio_bucket_usage_total_bytes", "Bytes in the bucket.", gauge)
	for _, b := range buckets {
		objects.Metric = append(objects.Metric, newMetric(gauge, float64(b.Objects), "bucket", b.Name))
		held.Metric = append(held.Metric, newMetric(gauge, float64(b.Bytes), "bucket", b.Name))
	}
	return sorted([]*dto.MetricFamily{objects, held})
}

// Text encodes metrics in the Prometheus text format.
func Text(families []*dto.MetricFamily) ([]byte, error) {
	var out bytes.Buffer
	for _, f := range families {
		if len(f.Metric) == 0 {
			continue
		}
		if _, err := expfmt.MetricFamilyToText(&out, f); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

// sum adds up the series of f that match m, grouped by the label m.by.
func sum(f *dto.MetricFamily, m metric) map[string]float64 {
	sums := map[string]float64{}
	for _, x := range f.GetMetric() {
		labels := map[string]string{}
		for _, l := range x.GetLabel() {
			labels[l.GetName()] = l.GetValue()
		}
		wanted := m.statuses == "" || labels["status"] != "" && strings.Contains(m.statuses, labels["status"][:1])
		for name, value := range m.with {
			wanted = wanted && labels[name] == value
		}
		if wanted {
			sums[labels[m.by]] += x.GetGauge().GetValue() + x.GetCounter().GetValue()
		}
	}
	return sums
}

func family(name, help string, kind dto.MetricType, series ...*dto.Metric) *dto.MetricFamily {
	return &dto.MetricFamily{Name: &name, Help: &help, Type: kind.Enum(), Metric: series}
}

func newMetric(kind dto.MetricType, value float64, name, label string) *dto.Metric {
	m := &dto.Metric{}
	if kind == counter {
		m.Counter = &dto.Counter{Value: &value}
	} else {
		m.Gauge = &dto.Gauge{Value: &value}
	}
	if label != "" {
		m.Label = []*dto.LabelPair{{Name: &name, Value: &label}}
	}
	return m
}

// sorted sorts families and their series, as the Prometheus client library does.
func sorted(families []*dto.MetricFamily) []*dto.MetricFamily {
	for _, f := range families {
		slices.SortFunc(f.Metric, func(a, b *dto.Metric) int {
			return strings.Compare(label(a), label(b))
		})
	}
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return families
}

func label(m *dto.Metric) string {
	if len(m.Label) == 0 {
		return ""
	}
	return m.Label[0].GetValue()
}
