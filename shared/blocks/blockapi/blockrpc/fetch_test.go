package blockrpc_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// clusterWithBlock returns three nodes that each hold the same block.
func clusterWithBlock(t *testing.T) (*cluster, object.Hash) {
	c := newCluster(t, 3, 3, nil, blockrpc.Options{AttemptTimeout: time.Minute, ReadTimeout: time.Minute})
	h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
	c.Close() // waits for the last replica
	return c, h
}

func TestFetchFromBusyNodesTransfersABlockOnce(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c, h := clusterWithBlock(t)
		var requests atomic.Int64
		for _, n := range c.nodes {
			n.Before(func(ctx context.Context, _ string) error {
				requests.Add(1)
				return patience.Sleep(ctx, 2*time.Second)
			})
		}

		require.Value(c.Fetch(t.Context(), 1, c.ids, h))(t)
		if got := requests.Load(); got != 1 {
			t.Errorf("requests for the block: got %d, want 1", got)
		}
	})
}

func TestFetchWaitsLongForAHungNodeOnlyOnce(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c, h := clusterWithBlock(t)
		c.nodes[c.ids[0]].Before(down)
		// The hung node, whose latency is unknown, looks faster than this one.
		c.nodes[c.ids[1]].Before(func(ctx context.Context, _ string) error { return patience.Sleep(ctx, 100*time.Millisecond) })

		var waits []time.Duration
		for range 200 {
			began := time.Now()
			require.Value(c.Fetch(t.Context(), 1, c.ids[:2], h))(t)
			if took := time.Since(began); took > time.Second {
				waits = append(waits, took)
			}
		}
		if len(waits) != 1 || waits[0] > 6*time.Second {
			t.Errorf("fetches of over a second: got %v, want one of about 5s", waits)
		}
	})
}
