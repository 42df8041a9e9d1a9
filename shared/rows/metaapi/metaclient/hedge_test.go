package metaclient_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestSlowNodeDoesNotDelayRequests checks that a listing or count soon asks another node if the first
// node does not answer, and that later requests avoid the slow node from the start.
func TestSlowNodeDoesNotDelayRequests(t *testing.T) {
	bucket := object.BucketID{1}
	for name, ask := range map[string]func(context.Context, metaapi.ItemRows, metaapi.Rows) (int, error){
		"listing": func(ctx context.Context, _ metaapi.ItemRows, rows metaapi.Rows) (int, error) {
			page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 10})
			return len(page.Entries), err
		},
		"count": func(ctx context.Context, _ metaapi.ItemRows, rows metaapi.Rows) (int, error) {
			sum, err := rows.Counters(ctx, metaapi.Objects, bucket)
			return int(sum.Count), err
		},
		"index": func(ctx context.Context, items metaapi.ItemRows, _ metaapi.Rows) (int, error) {
			_, err := items.Index(ctx, metaapi.IndexRange{Table: metaapi.Items, Bucket: bucket, Limit: 10})
			return 1, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			for slow := range 3 {
				synctest.Test(t, func(t *testing.T) {
					c := newCluster(t, 3, 3)
					if _, err := c.client.Put(t.Context(), metaapi.RowKey{Table: metaapi.Objects, Bucket: bucket, Key: "k"}, &metaapi.Value{Count: 1}); err != nil {
						t.Fatal(err)
					}

					c.net.Settle()
					c.net.Cut(c.nodes[slow], true)
					for i, limit := range []time.Duration{50 * time.Millisecond, 0, 0} {
						began := time.Now()
						if n, err := ask(t.Context(), c.client, c.client); err != nil || n != 1 {
							t.Fatalf("got %d: %v; want 1", n, err)
						}
						if took := time.Since(began); took > limit {
							t.Errorf("question %d took %v without node %d", i+1, took, slow)
						}
					}
				})
			}
		})
	}
}
