package miniometrics

import (
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

// v3Groups lists the paths of version 3 of MinIO's metrics. Each maps the names of version 2, without
// "minio_", to the names within the group. Hangar has no equivalents for the empty groups.
var v3Groups = map[string]map[string]string{
	"/api/requests": {
		"s3_requests_total": "total", "s3_requests_errors_total": "errors_total", "s3_requests_inflight_total": "inflight_total",
		"s3_requests_4xx_errors_total": "4xx_errors_total", "s3_requests_5xx_errors_total": "5xx_errors_total",
		"s3_traffic_received_bytes": "traffic_received_bytes", "s3_traffic_sent_bytes": "traffic_sent_bytes",
	},
	"/cluster/health": {
		"cluster_capacity_raw_total_bytes": "capacity_raw_total_bytes", "cluster_capacity_raw_free_bytes": "capacity_raw_free_bytes",
		"cluster_capacity_usable_total_bytes": "capacity_usable_total_bytes", "cluster_capacity_usable_free_bytes": "capacity_usable_free_bytes",
		"cluster_nodes_online_total": "nodes_online_count",
	},
	"/cluster/erasure-set":   {"cluster_health_status": "overall_health"},
	"/cluster/usage/objects": {"cluster_usage_total_bytes": "total_bytes", "cluster_usage_object_total": "count", "cluster_bucket_total": "buckets_count"},
	"/cluster/usage/buckets": {"bucket_usage_total_bytes": "total_bytes", "bucket_usage_object_total": "objects_count"},
	"/system/process": {
		"node_process_starttime_seconds": "start_time_seconds", "node_process_resident_memory_bytes": "resident_memory_bytes",
		"node_process_cpu_total_seconds": "cpu_total_seconds", "node_go_routine_total": "go_routine_total",
		"node_file_descriptor_open_total": "file_descriptor_open_total", "node_file_descriptor_limit_total": "file_descriptor_limit_total",
	},
	"/audit": nil, "/cluster/config": nil, "/cluster/iam": nil, "/debug/go": nil, "/ilm": nil, "/logger/webhook": nil, "/notification": nil,
	"/replication": nil, "/scanner": nil, "/system/cpu": nil, "/system/drive": nil, "/system/memory": nil, "/system/network/internode": nil,
}

// V3 returns the metrics at and below a path of /minio/metrics/v3, or nil for an unknown path.
func V3(path string, gathered []*dto.MetricFamily, buckets []Bucket) []*dto.MetricFamily {
	v2 := slices.Concat(Cluster(gathered, buckets), Buckets(buckets))
	known := strings.HasPrefix(path, "/bucket/api/") || strings.HasPrefix(path, "/bucket/replication/")
	families := []*dto.MetricFamily{}
	for group, names := range v3Groups {
		if !strings.HasPrefix(group+"/", strings.TrimSuffix(path, "/")+"/") {
			continue
		}
		known = true
		prefix := "minio" + strings.NewReplacer("/", "_", "-", "_").Replace(group) + "_"
		for _, f := range v2 {
			if name, ok := names[strings.TrimPrefix(f.GetName(), "minio_")]; ok {
				families = append(families, family(prefix+name, f.GetHelp(), f.GetType(), f.Metric...))
			}
		}
	}
	if !known {
		return nil
	}

	relabelRequests(families, gathered)
	return sorted(families)
}

// relabelRequests replaces api="getobject" by name="GetObject", and adds type="s3".
func relabelRequests(families, gathered []*dto.MetricFamily) {
	spelling := map[string]string{}
	for operation := range sum(find(gathered, "hangar_s3_requests_total"), metric{by: "operation"}) {
		spelling[strings.ToLower(operation)] = operation
	}

	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "minio_api_") {
			continue
		}
		for _, m := range f.Metric {
			if len(m.Label) > 0 {
				m.Label[0] = &dto.LabelPair{Name: new("name"), Value: new(spelling[label(m)])}
			}
			m.Label = append(m.Label, &dto.LabelPair{Name: new("type"), Value: new("s3")})
		}
	}
}

func find(families []*dto.MetricFamily, name string) *dto.MetricFamily {
	for _, f := range families {
		if f.GetName() == name {
			return f
		}
	}
	return nil
}

// UsableFreeBytes returns the space that is left for objects, if the gathered metrics show it.
func UsableFreeBytes(gathered []*dto.MetricFamily) (bytes int64, known bool) {
	free, known := sum(find(Cluster(gathered, nil), "minio_cluster_capacity_usable_free_bytes"), metric{})[""]
	return int64(free), known
}
