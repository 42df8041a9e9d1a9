package admin_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/usage"
)

// TestUsageOfAKey: a report for a name that two keys share would omit the requests of one of them.
func TestUsageOfAKey(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	createKey := func(name string) string {
		return s.want(200, "POST", "/v2/CreateKey", m{"name": name}).json["accessKeyId"].(string)
	}
	first, second := createKey("backup"), createKey("backup")

	meter := usage.NewMeter(s.rows, quiet)
	now := time.Now()
	meter.Count(now, usage.Line{Key: first, Requests: 1, Writes: 1})
	meter.Count(now, usage.Line{Key: second, Requests: 2, Writes: 2})
	require.NoError(t, meter.Flush(s.ctx(), now))

	wantRequests := func(key string, want int64) {
		t.Helper()
		var report adminv2.Usage
		require.NoError(t, json.Unmarshal(s.want(200, "GET", "/v2/GetUsage?key="+key, nil).body, &report))
		if len(report.Rows) != 1 || report.Rows[0].Requests != want {
			t.Errorf("%s: got %+v, want %d requests", key, report.Rows, want)
		}
	}
	wantRequests(first, 1)
	wantRequests(second, 2)

	message := s.want(400, "GET", "/v2/GetUsage?key=backup", nil).json["message"].(string)
	if !strings.Contains(message, first) || !strings.Contains(message, second) {
		t.Errorf("the refusal does not name both keys: %s", message)
	}

	s.want(404, "GET", "/v2/GetUsage?key=bakcup", nil)
	s.want(404, "GET", "/v2/GetUsage?key="+first[:len(first)-1], nil)

	s.want(200, "POST", "/v2/DeleteKey?id="+first, nil)
	wantRequests("backup", 2)
	wantRequests(first, 1)
}
