package gateway

import (
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/exemplar"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// metrics are those of one API. Names of buckets and keys are no labels.
type metrics struct {
	api      string // "s3" or "k2v"
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	in, out  prometheus.Counter
	all      []prometheus.Collector
}

func newMetrics(r *prometheus.Registry, api string) *metrics {
	m := &metrics{
		api: api, registry: r,
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "hangar_" + api + "_requests_total", Help: "Requests answered, by operation and HTTP status.",
		}, []string{"operation", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "hangar_" + api + "_request_duration_seconds", Help: "Time from the headers of a request to the last byte of its response.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2.5, 12),
		}, []string{"operation"}),
	}
	bytes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "hangar_" + api + "_bytes_total", Help: "Body bytes, received (in) and sent (out).",
	}, []string{"direction"})
	m.in, m.out = bytes.WithLabelValues("in"), bytes.WithLabelValues("out")
	m.add(m.requests, m.seconds, bytes)
	return m
}

func (m *metrics) add(cs ...prometheus.Collector) {
	m.registry.MustRegister(cs...)
	m.all = append(m.all, cs...)
}

// track shows how many requests are under way.
func (m *metrics) track(active func() int64) {
	m.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "hangar_" + m.api + "_requests_active", Help: "Requests in progress.",
	}, func() float64 { return float64(active()) }))
}

// trackPolls shows how many requests wait for changes.
func (m *metrics) trackPolls(parked func() int) {
	m.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "hangar_k2v_polls_waiting", Help: "Polls that wait for a change.",
	}, func() float64 { return float64(parked()) }))
}

func (m *metrics) observe(o webapi.Outcome) {
	m.requests.WithLabelValues(o.Op, strconv.Itoa(o.Status)).Inc()
	exemplar.Observe(m.seconds.WithLabelValues(o.Op), o.Took, o.Span)
	m.in.Add(float64(o.In))
	m.out.Add(float64(o.Out))
}

func (m *metrics) unregister() {
	for _, c := range m.all {
		m.registry.Unregister(c)
	}
}

// traffic counts the requests and bytes of all APIs.
type traffic struct{ requests, failed, in, out, timed, timedMicros, batched atomic.Int64 }

// maxTimedBytes is the body size above which a request's duration measures bandwidth, not latency.
const maxTimedBytes = 1 << 20

func (t *traffic) observe(o webapi.Outcome) {
	t.requests.Add(1)
	if o.Status >= http.StatusInternalServerError {
		t.failed.Add(1)
	}
	t.in.Add(o.In)
	t.out.Add(o.Out)
	t.batched.Add(int64(len(o.About.Batch)))

	if !o.Waits() && o.In+o.Out <= maxTimedBytes {
		t.timed.Add(1)
		t.timedMicros.Add(max(o.Took.Microseconds(), 0))
	}
}

// Traffic returns the gateway's request and byte counts since its start.
func (g *Gateway) Traffic() nodeapi.Traffic {
	t := &g.traffic
	return nodeapi.Traffic{
		Requests: t.requests.Load(), Failed: t.failed.Load(), BytesIn: t.in.Load(), BytesOut: t.out.Load(),
		Timed: t.timed.Load(), TimedMicros: t.timedMicros.Load(), Batched: t.batched.Load(),
	}
}
