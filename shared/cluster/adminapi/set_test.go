package adminapi

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// recordingBuckets is a Buckets that records the settings it receives.
type recordingBuckets struct {
	Buckets
	settings []setting.Change
	name     string
}

func (h *recordingBuckets) Set(_ context.Context, _ string, _ object.BucketID, settings ...setting.Change) error {
	h.settings = settings
	return nil
}

func (h *recordingBuckets) Create(_ context.Context, _, name string, settings ...setting.Change) (object.BucketID, error) {
	h.name, h.settings = name, settings
	return object.BucketID{}, nil
}

// directLink connects a client to the handlers that Serve registers.
type directLink struct {
	rpc.Caller
	rpc.Server
	handlers map[string]rpc.Handler
}

func (l directLink) HandleQueue(subject string, h rpc.Handler) (func(), error) {
	l.handlers[subject] = h
	return func() {}, nil
}

func (l directLink) Call(ctx context.Context, t rpc.Target, m rpc.Message) (rpc.Message, error) {
	return l.handlers[t.Subject](ctx, m)
}

func serveRecording(t *testing.T) (*Client, *recordingBuckets) {
	link := directLink{handlers: map[string]rpc.Handler{}}
	buckets := new(recordingBuckets)
	require.Value(Serve(link, buckets, nil))(t)
	return NewClient(link), buckets
}

func TestSettingsArriveUnchanged(t *testing.T) {
	client, buckets := serveRecording(t)
	for _, change := range []setting.Change{
		{Name: "cors", Value: json.RawMessage(`[{"id":"a","allowedOrigins":["*"],"allowedMethods":["GET"]}]`)},
		{Name: "lifecycle", Value: json.RawMessage(`[{"id":"a","abortUploadsAfterDays":1}]`)},
		{Name: "tags", Value: json.RawMessage(`[{"key":"k","value":"v"}]`)},
	} {
		require.NoError(t, client.Set(t.Context(), "k", object.NewBucketID(), change))
		if want := []setting.Change{change}; !reflect.DeepEqual(buckets.settings, want) {
			t.Errorf("got %s, want %s", buckets.settings, want)
		}
	}
}

func TestRulesOfRelease13AreAccepted(t *testing.T) {
	client, buckets := serveRecording(t)
	for op, name := range map[string]string{opSet: "cors", opLifecycle: "lifecycle"} {
		for _, rules := range []string{`[{"id":"a"}]`, `null`} {
			require.Value(client.send(t.Context(), op, json.RawMessage(`{"keyId":"k","rules":`+rules+`}`)))(t)
			if want := []setting.Change{{Name: name, Value: json.RawMessage(rules)}}; !reflect.DeepEqual(buckets.settings, want) {
				t.Errorf("got %s, want %s", buckets.settings, want)
			}
		}
	}
}

func TestRequestWithoutSettingsDeletesNothing(t *testing.T) {
	if err := NewClient(nil).Set(t.Context(), "k", object.NewBucketID()); !fault.Is(err, fault.Invalid) {
		t.Errorf("client: got %v, want Invalid", err)
	}

	client, buckets := serveRecording(t)
	_, err := client.send(t.Context(), opSet, setRequest{KeyID: "k"})
	if !fault.Is(err, fault.Invalid) || buckets.settings != nil {
		t.Errorf("server: got %v and the changes %s, want Invalid and none", err, buckets.settings)
	}
}
