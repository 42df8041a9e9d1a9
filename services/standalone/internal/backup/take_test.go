package backup

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// TestObjectDeletedAtTheLastAttempt overwrites an object before each read of its block, and deletes
// the object before the last attempt. A real store cannot reproduce this timing reliably.
func TestObjectDeletedAtTheLastAttempt(t *testing.T) {
	version := func() *adminapi.Row { return new(listed("k", make(record.Hashes, 32))) }
	var reads atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/ExportRows") {
			http.NotFound(w, r)
			return
		}
		rows := []*adminapi.Row{nil}
		if reads.Add(1) < maxReadAttempts {
			rows[0] = version()
		}
		if err := json.NewEncoder(w).Encode(adminapi.Rows{Rows: rows}); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()

	to, err := OpenRepository(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}

	api := &adminclient.Client{Access: adminclient.Access{Endpoint: server.URL, Token: "token"}, HTTP: server.Client()}
	run := &backupRun{from: Store{API: api}, session: newSession(to), attempt: new(ledger.Ledger), slots: semaphore.NewWeighted(1)}
	row, err := run.row(t.Context(), version())
	if row != nil || err != nil || len(run.attempt.Report()) > 0 || reads.Load() != maxReadAttempts {
		t.Errorf("after %d reads: row %v, ledger %v, %v", reads.Load(), row, run.attempt.Report(), err)
	}
}
