package metatest

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Replicated is a table whose writes reach the replicas over a real transport. The index may lag while
// a replica lacks a write, so RunItems waits for all of them. One correct read would prove only a majority.
type Replicated struct {
	metaapi.ItemRows
	// Epoch and Factor are the epoch and the replication factor of the ring.
	Epoch  uint64
	Factor int
	// Indexes has the Index method of every node.
	Indexes []func(context.Context, *metaapi.IndexRequest) (metaapi.IndexReply, error)
}

// awaitIndex waits until no replica lags behind the wanted index.
func awaitIndex(t *testing.T, rows metaapi.ItemRows, want []metaapi.IndexEntry) {
	t.Helper()
	settle(rows)
	r, ok := rows.(Replicated)
	if !ok {
		return
	}

	wantCopies := map[metaapi.IndexEntry]int{}
	for _, e := range want {
		wantCopies[e] = r.Factor
	}
	require.Eventually(t, "all replicas have the writes", func() error {
		copies, err := r.countCopies(t.Context())
		if err != nil {
			return err
		}
		diff := cmp.Diff(wantCopies, copies)
		return require.That(diff == "", "copies of index entries (-want +got):\n%s", diff)
	}, require.Within(10*time.Second))
}

// countCopies returns the number of nodes that have each index entry with live items.
func (r Replicated) countCopies(ctx context.Context) (map[metaapi.IndexEntry]int, error) {
	copies := map[metaapi.IndexEntry]int{}
	for _, index := range r.Indexes {
		reply, err := index(ctx, &metaapi.IndexRequest{Epoch: r.Epoch, Table: metaapi.Items, Bucket: suiteBucket, Limit: metaapi.MaxScanLimit})
		if err != nil {
			return nil, err
		}
		for _, e := range reply.Rows {
			if e.Entries > 0 {
				copies[e]++
			}
		}
	}
	return copies, nil
}
