package metatest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// settle waits until a table on a simulated network has delivered all messages.
func settle(rows metaapi.ItemRows) {
	if table, ok := rows.(interface{ Settle() }); ok {
		table.Settle()
	}
}

// networked is a table on a real transport. Nodes returns its ring, and a connection to the nodes.
type networked interface {
	Nodes() (*layout.Ring, rpc.Caller)
}

// changeAllReplicas applies idempotent changes, and waits until every replica's index has them.
// One correct read would prove only a majority, and the next read may ask other replicas.
//
// A replica that is more than a round late drops a write, and the next anti-entropy pass is
// minutes away. The changes are therefore applied again if a replica still lacks them after a round.
func changeAllReplicas(t *testing.T, rows metaapi.ItemRows, changes []metaapi.Change) {
	t.Helper()
	mustChange(t, rows, changes...)
	settle(rows)
	table, ok := rows.(networked)
	if !ok {
		return
	}

	ring, caller := table.Nodes()
	applied := time.Now()
	require.Eventually(t, "the replicas have the same index", func() error {
		err := compareIndexes(t.Context(), ring, caller)
		if err != nil && time.Since(applied) > register.DefaultTiming().Round {
			mustChange(t, rows, changes...)
			applied = time.Now()
		}
		return err
	}, require.Within(10*time.Second))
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
