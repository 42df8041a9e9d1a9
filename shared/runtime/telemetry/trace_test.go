package telemetry

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/tracequota"
)

func TestTracesAreKeptUpToTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracer := tracequota.Limit(sdk.NewTracerProvider().Tracer("test"), 2)
		for _, want := range []int{60, 2, 2} { // the burst, and then the rate
			kept := 0
			for range 100 {
				ctx, _ := tracer.Start(t.Context(), "root")
				_, child := tracer.Start(ctx, "child")
				if !child.IsRecording() {
					t.Fatal("want every trace recorded, because it may turn out slow or failed")
				}
				if !tracequota.Exceeded(child.SpanContext()) {
					kept++
				}
			}
			if kept != want {
				t.Errorf("kept %d of 100 traces, want %d", kept, want)
			}
			<-time.After(time.Second)
		}
	})
}

func TestOptionalCollectorSwitchesTracing(t *testing.T) {
	addr := require.Value(freeport.Addr(t.Context()))(t)
	collector := &httptest.Server{Listener: require.Value(net.Listen("tcp", addr))(t), Config: &http.Server{Handler: http.NotFoundHandler()}}
	collector.Start()
	defer collector.Close()
	t.Setenv("OTEL_OPTIONAL_COLLECTOR", addr)
	instance := require.Value(New(t.Context(), Config{}, "gateway", "test"))(t)
	recording := func() bool {
		_, span := instance.Tracers.Tracer("test").Start(t.Context(), "request")
		return span.IsRecording()
	}

	require.Until(t, "tracing to start", recording)
	collector.Close()
	require.Until(t, "tracing to stop", func() bool { return !recording() })
	require.NoError(t, instance.Shutdown(t.Context()))
}
