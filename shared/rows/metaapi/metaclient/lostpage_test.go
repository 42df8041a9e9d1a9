package metaclient_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// losesOneCall drops the first Call to a node. Requests for rows use Gather, and arrive.
type losesOneCall struct {
	rpc.Caller
	to   object.NodeID
	lost atomic.Bool
}

func (l *losesOneCall) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	if to.Nodes[0] == l.to && !l.lost.Swap(true) {
		<-ctx.Done()
		return rpc.Message{}, fault.Wrap(fault.Indeterminate, ctx.Err(), "no response")
	}
	return l.Caller.Call(ctx, to, m)
}

// With one zone down, no other replica can stand in for the node whose page was lost.
func TestLostPageIsRequestedAgainFromBusyNode(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		network := &losesOneCall{Caller: c.net, to: c.nodes[1]}
		client := zonedClientOn(c, network)
		require.Value(client.Put(t.Context(), key("k"), val("v")))(t)
		c.net.Cut(c.nodes[2], true)

		ctx, stop := context.WithCancel(t.Context())
		var reader sync.WaitGroup
		defer reader.Wait()
		defer stop()
		reader.Go(func() {
			for patience.Sleep(ctx, 50*time.Millisecond) == nil {
				if _, err := client.Get(t.Context(), key("k")); err != nil {
					t.Errorf("a read beside the listing: %v", err)
				}
			}
		})

		page, err := client.Scan(t.Context(), metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 10})
		require.NoError(t, err)
		if len(page.Entries) != 1 || !network.lost.Load() {
			t.Errorf("got %d entries and lost request %t, want 1 and true", len(page.Entries), network.lost.Load())
		}
	})
}
