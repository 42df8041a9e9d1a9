package process

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/internal/exemplar"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Metrics are those that every process has: what it served over rpc, how its
// connections to NATS fare, and how far it follows the control state. Safe for
// concurrent use.
type Metrics struct {
	seconds *prometheus.HistogramVec
	errors  *prometheus.CounterVec

	mu     sync.Mutex
	conns  []*rpc.Conn     // guarded by mu
	mirror *control.Mirror // guarded by mu; nil before Follow
}

// NewMetrics makes the metrics of a process and registers them.
func NewMetrics(r prometheus.Registerer) *Metrics {
	m := &Metrics{
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "hangar_rpc_request_duration_seconds", Help: "Duration of requests from other processes, by operation.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 9),
		}, []string{"operation"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "hangar_rpc_errors_total", Help: "Requests of other processes that failed here, by operation and kind of error.",
		}, []string{"operation", "kind"}),
	}
	r.MustRegister(m.seconds, m.errors, natsMetrics{m}, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "hangar_control_revision", Help: "Revision of the control state that this process has applied.",
	}, m.revision))
	return m
}

// Observe is for rpc.Options.
func (m *Metrics) Observe(operation string) func(took time.Duration, err error) {
	observe := m.ObserveContext(operation)
	return func(took time.Duration, err error) { observe(context.Background(), took, err) }
}

// ObserveContext is like Observe, and adds the trace of the request as an exemplar.
func (m *Metrics) ObserveContext(operation string) func(ctx context.Context, took time.Duration, err error) {
	seconds := m.seconds.WithLabelValues(operation)
	return func(ctx context.Context, took time.Duration, err error) {
		exemplar.Observe(seconds, took, trace.SpanContextFromContext(ctx))
		if err != nil {
			m.errors.WithLabelValues(operation, fault.KindOf(err).String()).Inc()
		}
	}
}

// Connected adds a connection.
func (m *Metrics) Connected(c *rpc.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = append(m.conns, c)
}

// Follow sets the mirror.
func (m *Metrics) Follow(mirror *control.Mirror) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mirror = mirror
}

func (m *Metrics) revision() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mirror == nil {
		return 0
	}
	return float64(m.mirror.View().Revision)
}

// natsMetrics sums up the connections.
type natsMetrics struct{ *Metrics }

var (
	descConnected  = natsDesc("connected", "Open connections to NATS: one in a separate service, four in the all-in-one server.")
	descReconnects = natsDesc("reconnects_total", "Reconnections to NATS.")
	descMessages   = natsDesc("messages_total", "Messages received from (in) and sent to (out) NATS.", "direction")
	descBytes      = natsDesc("bytes_total", "Bytes received from (in) and sent to (out) NATS.", "direction")
	descWays       = prometheus.NewDesc("hangar_rpc_ways", "Nodes that this process exchanges blocks with, by transport: direct or nats.", []string{"way"}, nil)
)

func natsDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_nats_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (natsMetrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descConnected, descReconnects, descMessages, descBytes, descWays} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (n natsMetrics) Collect(to chan<- prometheus.Metric) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var connected, reconnects, in, out, inBytes, outBytes, direct, relayed float64
	for _, c := range n.conns {
		if c.NATS().IsConnected() {
			connected++
		}
		s := c.NATS().Stats()
		reconnects += float64(s.Reconnects)
		in, out = in+float64(s.InMsgs), out+float64(s.OutMsgs)
		inBytes, outBytes = inBytes+float64(s.InBytes), outBytes+float64(s.OutBytes)
		for _, w := range c.Ways() {
			if w.Why == "" {
				direct++
			} else {
				relayed++
			}
		}
	}
	to <- prometheus.MustNewConstMetric(descConnected, prometheus.GaugeValue, connected)
	counter := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
	}
	counter(descReconnects, reconnects)
	counter(descMessages, in, "in")
	counter(descMessages, out, "out")
	counter(descBytes, inBytes, "in")
	counter(descBytes, outBytes, "out")
	to <- prometheus.MustNewConstMetric(descWays, prometheus.GaugeValue, direct, "direct")
	to <- prometheus.MustNewConstMetric(descWays, prometheus.GaugeValue, relayed, "nats")
}
