package requestlog

import (
	"maps"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxTrafficBuckets bounds the buckets that have traffic metrics of their own.
const maxTrafficBuckets = 200

var (
	descBucketRequests = prometheus.NewDesc("hangar_bucket_requests_total",
		"Requests to the bucket, by result: ok, client_error or server_error. After the first 200 buckets with requests, the id is other.", []string{"id", "result"}, nil)
	descBucketBytes = prometheus.NewDesc("hangar_bucket_bytes_total",
		"Body bytes of requests to the bucket, received (in) and sent (out).", []string{"id", "direction"}, nil)
)

type bucketCounts struct{ ok, clientErrors, serverErrors, in, out atomic.Int64 }

// Traffic counts the requests to each bucket, for the metrics. Anybody may read those, so they
// identify a bucket only by its id. It is safe for concurrent use.
type Traffic struct {
	view  func() *control.View
	other bucketCounts

	mu      sync.RWMutex
	buckets map[object.BucketID]*bucketCounts // guarded by mu
}

func (t *Traffic) count(id object.BucketID, o *webapi.Outcome) {
	c := t.countsOf(id)
	switch {
	case o.Status >= http.StatusInternalServerError:
		c.serverErrors.Add(1)
	case o.Status >= http.StatusBadRequest:
		c.clientErrors.Add(1)
	default:
		c.ok.Add(1)
	}
	c.in.Add(o.In)
	c.out.Add(o.Out)
}

func (t *Traffic) countsOf(id object.BucketID) *bucketCounts {
	t.mu.RLock()
	c := t.buckets[id]
	t.mu.RUnlock()
	if c != nil {
		return c
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.buckets[id] == nil {
		if len(t.buckets) >= maxTrafficBuckets {
			return &t.other
		}
		t.buckets[id] = new(bucketCounts)
	}
	return t.buckets[id]
}

// Describe implements prometheus.Collector.
func (*Traffic) Describe(to chan<- *prometheus.Desc) {
	to <- descBucketRequests
	to <- descBucketBytes
}

// Collect implements prometheus.Collector. It frees the places of deleted buckets.
func (t *Traffic) Collect(to chan<- prometheus.Metric) {
	t.mu.Lock()
	v := t.view()
	maps.DeleteFunc(t.buckets, func(id object.BucketID, _ *bucketCounts) bool { return v.Bucket(id) == nil })
	buckets := maps.Clone(t.buckets)
	t.mu.Unlock()

	for id, c := range buckets {
		c.collect(to, id.String())
	}
	t.other.collect(to, "other")
}

func (c *bucketCounts) collect(to chan<- prometheus.Metric, id string) {
	counter := func(d *prometheus.Desc, n *atomic.Int64, label string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n.Load()), id, label)
	}
	counter(descBucketRequests, &c.ok, "ok")
	counter(descBucketRequests, &c.clientErrors, "client_error")
	counter(descBucketRequests, &c.serverErrors, "server_error")
	counter(descBucketBytes, &c.in, "in")
	counter(descBucketBytes, &c.out, "out")
}
