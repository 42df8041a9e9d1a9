package s3port

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// TestHealthAsMinIO: what is said of how things are depends on who asks for what.
func TestHealthAsMinIO(t *testing.T) {
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test")
	require.NoError(t, err)
	if new(Port).isMinIOHealth(&httpd.Request{Method: http.MethodGet, RawPath: "/minio/health/live"}) {
		t.Error("it answers where nobody wants it")
	}
	h := &Port{MinIOHealth: true, Telemetry: tel}
	var state error
	tel.Health.Register("disk", func(context.Context) error { return state })
	for _, c := range []struct {
		state error
		want  map[string]int
	}{
		{nil, map[string]int{"live": 200, "ready": 200, "cluster": 200, "cluster/read": 200, "other": 404}},
		{fault.New(fault.StorageFull, "full"), map[string]int{"live": 200, "ready": 200, "cluster": 503, "cluster/read": 200}},
		{errors.New("broken"), map[string]int{"live": 200, "ready": 503, "cluster": 503, "cluster/read": 503}},
	} {
		state = c.state
		for path, want := range c.want {
			r := &httpd.Request{Method: http.MethodGet, RawPath: "/minio/health/" + path}
			if !h.isMinIOHealth(r) {
				t.Errorf("%s is no check", path)
			}
			if got := h.minioHealth(t.Context(), r).Status; got != want {
				t.Errorf("%v: %s answers %d, want %d", state, path, got, want)
			}
		}
	}
	for _, r := range []*httpd.Request{{Method: http.MethodPut, RawPath: "/minio/health/live"}, {Method: http.MethodGet, RawPath: "/minio/healthy"}} {
		if h.isMinIOHealth(r) {
			t.Errorf("%s %s is for the bucket called minio", r.Method, r.RawPath)
		}
	}
}
