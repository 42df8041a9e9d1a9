package adminapi

import (
	"context"
	"encoding/json"
	"testing"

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

// sent records the last request of a client.
type sent struct {
	rpc.Caller
	op   string
	body []byte
}

func (s *sent) Call(_ context.Context, t rpc.Target, m rpc.Message) (rpc.Message, error) {
	s.op, s.body = t.Subject, m.Head
	return rpc.Message{Head: []byte(`{}`)}, nil
}

// TestSettingsBetweenVersions checks that gateways and admin processes of commit b78d760 accept the
// settings that they support, and refuse other settings instead of misreading them as CORS rules.
func TestSettingsBetweenVersions(t *testing.T) {
	type released struct { // the request format of commit b78d760
		KeyID  string          `json:"keyId"`
		Bucket object.BucketID `json:"bucket"`
		Rules  []struct {
			ID string `json:"id"`
		} `json:"rules"`
	}
	for _, c := range []struct {
		change     setting.Change
		op         string
		understood bool
	}{
		{setting.Change{Name: "cors", Value: json.RawMessage(`[{"id":"a","allowedOrigins":["*"],"allowedMethods":["GET"]}]`)}, opSet, true},
		{setting.Change{Name: "cors"}, opSet, true},
		{setting.Change{Name: "lifecycle", Value: json.RawMessage(`[{"id":"a","abortUploadsAfterDays":1}]`)}, opLifecycle, true},
		{setting.Change{Name: "tags", Value: json.RawMessage(`[{"key":"k","value":"v"}]`)}, opSet, false},
		{setting.Change{Name: "tags"}, opSet, false},
	} {
		var s sent
		if err := NewClient(&s).Set(t.Context(), "k", object.NewBucketID(), c.change); err != nil {
			t.Fatal(err)
		}

		var old released
		if err := json.Unmarshal(s.body, &old); (err == nil) != c.understood || s.op != rpc.AnySubject(service, c.op) {
			t.Errorf("%+v is sent as %s %s, which released versions read as %+v, %v", c.change, s.op, s.body, old, err)
		}

		var q setRequest
		if err := json.Unmarshal(s.body, &q); err != nil {
			t.Fatal(err)
		}

		var h recordingBuckets
		named := map[string]string{opSet: "cors", opLifecycle: "lifecycle"}[c.op]
		if _, err := q.serve(t.Context(), &h, named); err != nil || len(h.settings) != 1 || h.settings[0].Name != c.change.Name || string(h.settings[0].Value) != string(c.change.Value) && string(h.settings[0].Value) != "null" {
			t.Errorf("%+v arrives as %+v, %v", c.change, h.settings, err)
		}
	}
}
