package blocks_test

import (
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestFetchNoticeFetchesBlocks checks that the third zone fetches a block when the writing gateway
// asks for that, although no object references the block yet.
func TestFetchNoticeFetchesBlocks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 3)
	client, err := blockrpc.NewClient(rpctest.Connect(t, c.nats, rpc.Options{}), c.ctl.ring,
		blockrpc.Options{Far: func(n object.NodeID) bool { return n != c.ids[0] }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)

	owner := blocktest.Owner()
	c.meta.kill(owner) // until the object has a row, the metadata reports the block's manifest as dead
	if _, err := client.Put(t.Context(), owner, blocktest.Random(100_000)); err != nil {
		t.Fatal(err)
	}

	c.until("three copies", func() bool {
		all := blockapi.Digest{}
		for _, id := range c.ids {
			all.Add(c.all(id))
		}
		return all.Refs == 3 && all.Blocks == 3
	})

	sent, fetched := 0.0, 0.0
	for _, id := range c.ids {
		sent += c.count(id, "hangar_blocks_puts_total")
		fetched += c.count(id, "hangar_blocks_repaired_blocks_total")
	}
	if sent != 2 || fetched != 1 {
		t.Errorf("%v copies were sent, %v fetched", sent, fetched)
	}
}
