package supportbundle

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

func TestChangesAreTheLatest(t *testing.T) {
	const perPage, total = 700, 2100
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		after, _ := strconv.Atoi(r.URL.Query().Get("after")) // 0 for the first page
		var page adminv2.AuditEntries
		for i := range perPage {
			page.Entries = append(page.Entries, audit.Entry{Bucket: strconv.Itoa(after + i + 1)})
		}
		if after+perPage < total {
			page.Next = strconv.Itoa(after + perPage)
		}
		if err := json.NewEncoder(w).Encode(page); err != nil {
			t.Error(err)
		}
	}))
	defer api.Close()

	client := require.Value(adminclient.Access{Endpoint: api.URL}.Client())(t)
	var got adminv2.AuditEntries
	require.NoError(t, json.Unmarshal(require.Value(latestChanges(time.Now()).fetch(t.Context(), client))(t), &got))
	if n := len(got.Entries); n != maxChanges || got.Entries[n-1].Bucket != strconv.Itoa(total) {
		t.Errorf("got %d changes, want the last %d, up to number %d", n, maxChanges, total)
	}
}
