package telemetry

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"hangar.example/hangar.git/shared/runtime/work"
)

// probeInterval is the time between two connection attempts to an optional collector, and their timeout.
const probeInterval = 3 * time.Second

// pausingProvider records nothing while an optional collector is absent.
type pausingProvider struct {
	trace.TracerProvider
	absent atomic.Bool
}

// Tracer implements trace.TracerProvider.
func (p *pausingProvider) Tracer(name string, opts ...trace.TracerOption) trace.Tracer {
	return pausingTracer{p.TracerProvider.Tracer(name, opts...), &p.absent}
}

// watchCollector probes the collector at addr until stop is called.
func (p *pausingProvider) watchCollector(ctx context.Context, addr string) (stop func() error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p.absent.Store(true)

	probe := func(ctx context.Context) error {
		conn, err := (&net.Dialer{Timeout: probeInterval}).DialContext(ctx, "tcp", addr)
		p.absent.Store(err != nil)
		if err != nil {
			return err
		}
		return conn.Close()
	}

	ended := make(chan error, 1)
	go func() {
		var unlisted *work.Set // an absent collector is normal, and must not show as a failing job
		ended <- unlisted.Repeat(ctx, "collector-probe", work.Schedule{Period: probeInterval, Prompt: true}, probe)
	}()

	return sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
}

type pausingTracer struct {
	trace.Tracer
	paused *atomic.Bool
}

// Start implements trace.Tracer.
func (t pausingTracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	if t.paused.Load() {
		return trace.ContextWithSpan(ctx, noop.Span{}), noop.Span{}
	}
	return t.Tracer.Start(ctx, name, opts...)
}
