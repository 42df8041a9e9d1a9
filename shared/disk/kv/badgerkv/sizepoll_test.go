package badgerkv

import (
	"runtime"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/internal/test/require"
)

func sizePollers() int {
	stacks := make([]byte, 4<<20)
	return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "(*DB).updateSize(")
}

// TestStopSizePolling fails if the private field that stopSizePolling uses no longer ends the polling.
func TestStopSizePolling(t *testing.T) {
	db := require.Value(badger.Open(badger.DefaultOptions(t.TempDir()).WithLogger(nil)))(t)
	require.Until(t, "Badger polls its size", func() bool { return sizePollers() > 0 })
	if !stopSizePolling(db) {
		t.Error("Badger lists its directory every minute")
	}
	require.Until(t, "the polling has ended", func() bool { return sizePollers() == 0 })
	require.NoError(t, db.Close())
}
