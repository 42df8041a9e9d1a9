// Package exemplar links latency histograms to the traces of sampled requests.
package exemplar

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/internal/tracequota"
)

// slow is the duration above which the shipped collector keeps every trace.
const slow = time.Second

// Observe records a duration, with the trace id as its exemplar if the collector is sure to keep the trace.
func Observe(histogram prometheus.Observer, took time.Duration, span trace.SpanContext) {
	kept := span.IsSampled() && (!tracequota.Exceeded(span) || took.Truncate(time.Millisecond) > slow)
	if h, ok := histogram.(prometheus.ExemplarObserver); ok && kept {
		h.ObserveWithExemplar(took.Seconds(), prometheus.Labels{"trace_id": span.TraceID().String()})
		return
	}
	histogram.Observe(took.Seconds())
}
