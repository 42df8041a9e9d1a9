package features

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/internal/test/require"
)

// EventTargets returns the value of HANGAR_EVENT_TARGETS for a Receiver at addr.
func EventTargets(addr string) string { return "features=http://" + addr + "/events" }

// TraceSettings returns the variables that make a process export its traces to a Receiver at addr.
func TraceSettings(addr string) map[string]string {
	return map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": "http://" + addr,
		"OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
		"OTEL_BSP_SCHEDULE_DELAY":     "200",
	}
}

// Receiver is a webhook and an OTLP endpoint outside the deployment.
type Receiver struct {
	// Addr is the host and port on which it listens.
	Addr string

	mu       sync.Mutex
	events   []string            // guarded by mu: "NAME BUCKET/KEY"
	spans    map[string][]string // guarded by mu: span names by trace id
	traceIDs map[string]string   // guarded by mu: by S3 request id
}

// Listen runs a Receiver until the test ends. The deployment must be able to connect to the host in
// addr, on any port.
func Listen(t *testing.T, addr string) *Receiver {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", addr)
	require.NoError(t, err)
	r := &Receiver{Addr: l.Addr().String(), spans: map[string][]string{}, traceIDs: map[string]string{}}
	mux := http.NewServeMux()
	mux.Handle("POST /events", r.handler(r.addEvents))
	mux.Handle("POST /v1/traces", r.handler(r.addSpans))
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: mux}}
	server.Start()
	t.Cleanup(server.Close)
	return r
}

// handler passes each request body to add, with r.mu held.
func (r *Receiver) handler(add func([]byte) error) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err == nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			err = add(body)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	}
}

func (r *Receiver) addEvents(body []byte) error {
	var message struct {
		Records []struct {
			EventName string
			S3        struct {
				Bucket struct{ Name string }
				Object struct{ Key string }
			}
		}
	}

	if err := json.Unmarshal(body, &message); err != nil {
		return err
	}
	for _, e := range message.Records {
		r.events = append(r.events, e.EventName+" "+e.S3.Bucket.Name+"/"+e.S3.Object.Key)
	}
	return nil
}

func (r *Receiver) addSpans(body []byte) error {
	var export otlp.TracesData
	if err := proto.Unmarshal(body, &export); err != nil {
		return err
	}

	for _, resource := range export.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				id := string(span.TraceId)
				r.spans[id] = append(r.spans[id], span.Name)
				for _, a := range span.Attributes {
					if a.Key == "aws.request_id" {
						r.traceIDs[a.Value.GetStringValue()] = id
					}
				}
			}
		}
	}
	return nil
}

func (r *Receiver) receivedEvents() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events)
}

func (r *Receiver) spansOf(requestID string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.spans[r.traceIDs[requestID]])
}

// AwaitTrace waits until the trace of an upload has spans of the gateway, metadata and block services.
func (r *Receiver) AwaitTrace(t *testing.T, requestID string) {
	t.Helper()
	for _, prefix := range []string{"s3.PutObject", "meta.", "blocks."} {
		require.Eventually(t, "a span named "+prefix, func() error {
			names := r.spansOf(requestID)
			found := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
			return require.That(found, "the trace has %v", names)
		}, require.Within(deliveryTimeout))
	}
}
