// Package exemplar links latency histograms to the traces of sampled requests.
package exemplar

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
)

// Observe records a duration, with the trace id as its exemplar if the span is sampled.
func Observe(histogram prometheus.Observer, took time.Duration, span trace.SpanContext) {
	if h, ok := histogram.(prometheus.ExemplarObserver); ok && span.IsSampled() {
		h.ObserveWithExemplar(took.Seconds(), prometheus.Labels{"trace_id": span.TraceID().String()})
		return
	}
	histogram.Observe(took.Seconds())
}
