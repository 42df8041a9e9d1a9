package badgerkv

import (
	"testing"

	"github.com/dgraph-io/badger/v4"
)

// TestStopSizePolling fails if a new version of Badger has moved the private field that stopSizePolling
// uses.
func TestStopSizePolling(t *testing.T) {
	db, err := badger.Open(badger.DefaultOptions(t.TempDir()).WithLogger(nil))
	if err != nil {
		t.Fatal(err)
	}
	if !stopSizePolling(db) {
		t.Error("Badger lists its directory every minute")
	}
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}
