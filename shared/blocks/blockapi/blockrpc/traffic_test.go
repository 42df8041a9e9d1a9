package blockrpc_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// measuringCaller records the size of the last answer.
type measuringCaller struct {
	rpc.Caller
	answerBytes int
}

func (c *measuringCaller) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	answer, err := c.Caller.Call(ctx, to, m)
	c.answerBytes = len(answer.Head) + len(answer.Payload)
	return answer, err
}

func TestRangeMovesAboutItsSize(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		cl := newCluster(t, 1, 1, nil, blockrpc.Options{})
		caller := &measuringCaller{Caller: cl.caller}
		client := require.Value(blockrpc.NewClient(caller, cl.ring.Load, blockrpc.Options{}))(t)
		defer client.Close()

		const length, overhead = 8 << 10, 32
		for name, c := range map[string]struct {
			plain []byte
			limit int
		}{
			"plain":                      {blocktest.Random(1 << 20), length + overhead},
			"compressed":                 {hex.AppendEncode(nil, blocktest.Random(1<<19)), length + overhead},
			"compressed below the range": {blocktest.Text(1 << 20), length / 2},
		} {
			h := require.Value(client.Put(t.Context(), blocktest.Owner(), c.plain))(t)
			got, _, err := client.GetRange(t.Context(), h, blockapi.Range{Offset: 500_001, Length: length})
			if err != nil || !bytes.Equal(got, c.plain[500_001:][:length]) {
				t.Errorf("%s: got %d bytes, %v; want the content of the range", name, len(got), err)
			}
			if caller.answerBytes > c.limit {
				t.Errorf("%s: moved %d bytes, want at most %d", name, caller.answerBytes, c.limit)
			}
		}
	})
}

// A node may ignore the range, and send the whole block.
func TestStoreConformanceWithNodesWithoutRanges(t *testing.T) {
	cl := newCluster(t, 1, 1, nil, blockrpc.Options{})
	id := cl.ids[0]
	cl.serves[id].Close()
	require.Value(blockrpc.Serve(cl.conns[id], id, struct{ blockapi.Node }{cl.nodes[id]}))(t)
	blocktest.RunStore(t, func(*testing.T) blockapi.Store { return cl })
}

func TestReplicasDoNotDecompressUploads(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		cl := newCluster(t, 2, 2, nil, blockrpc.Options{})
		h := require.Value(cl.Put(t.Context(), blocktest.Owner(), blocktest.Text(100_000)))(t)
		for _, n := range cl.nodes {
			b := require.Value(n.Get(t.Context(), h))(t) // the fake keeps a block as it arrived
			if b.Encoding != blockapi.Zstd || !b.Hashed {
				t.Errorf("got encoding %d, Hashed %t; want a compressed block that needs no check", b.Encoding, b.Hashed)
			}
		}
	})
}
