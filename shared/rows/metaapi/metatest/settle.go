package metatest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// simulated is a table on a simulated network, which knows when all messages are delivered.
type simulated interface {
	Settle()
}

// networked is a table on a real transport. Nodes returns its ring, and a connection to the nodes.
type networked interface {
	Nodes() (*layout.Ring, rpc.Caller)
}

// settle waits until no replica of the table lags behind. A write is acknowledged by a majority,
// so one correct read does not prove that the next one, which may ask other replicas, is correct.
// On a real transport it compares only the indexes, so it misses overwrites that keep the counters.
func settle(t *testing.T, rows metaapi.ItemRows) {
	t.Helper()
	switch table := rows.(type) {
	case simulated:
		table.Settle()
	case networked:
		ring, caller := table.Nodes()
		require.Eventually(t, "the replicas have the same index", func() error {
			return compareIndexes(t.Context(), ring, caller)
		}, require.Within(10*time.Second))
	}
}

// compareIndexes returns an error unless each entry with live items is identical on every replica.
func compareIndexes(ctx context.Context, ring *layout.Ring, caller rpc.Caller) error {
	copies := map[metaapi.IndexEntry]int{}
	request := metaapi.IndexRequest{Epoch: ring.Epoch, Table: metaapi.Items, Bucket: suiteBucket, Limit: metaapi.MaxScanLimit}
	for _, node := range ring.Nodes {
		reply, err := metarpc.At(caller, node).Index(ctx, &request)
		if err != nil {
			return err
		}
		if !reply.Exhausted {
			return fmt.Errorf("node %s returned an incomplete index", node)
		}
		for _, entry := range reply.Rows {
			if entry.Entries > 0 {
				copies[entry]++
			}
		}
	}

	factor := len(ring.Assign[0])
	for entry, n := range copies {
		if n != factor {
			return fmt.Errorf("the index entry %+v is on %d of %d replicas", entry, n, factor)
		}
	}
	return nil
}
