package blocks_test

import (
	"bytes"
	"testing"

	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestInterruptedUpload checks that an upload commits only if all of its blocks are durable at their
// present replicas.
func TestInterruptedUpload(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lane                   *rpc.Lane
		restart, move, refused bool
	}{
		"undisturbed":                        {lane: rpc.NewLane()},
		"a node in this process restarts":    {lane: rpc.NewLane(), restart: true, refused: true},
		"a node in another process restarts": {restart: true},
		"another node takes over":            {lane: rpc.NewLane(), move: true},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			nats, ctl, dir := rpctest.NATS(t), newControl(), t.TempDir()
			id, err := blocks.Identify(dir)
			must(err)
			ctl.set(ringOf(1, id))
			n, store := start(t, nats, c.lane, ctl, dir), client(t, nats, c.lane, ctl)
			restart := func() {
				must(n.stop())
				n = start(t, nats, c.lane, ctl, dir)
			}
			upload, contents := store.NewUpload(blocktest.Owner()), make(map[object.Hash][]byte)
			write := func() {
				plain := blocktest.Random(5000)
				must(upload.Write(t.Context(), append(store.Buffer(len(plain))[:0], plain...), func(h object.Hash) { contents[h] = plain }))
			}
			write()
			if c.restart {
				restart()
			}
			if c.move {
				_, err := store.At(id).List(t.Context(), blockapi.Listing{Epoch: 2}) // makes the old node adopt the epoch
				must(err)
				dir = t.TempDir()
				id, err = blocks.Identify(dir)
				must(err)
				ctl.set(ringOf(2, id))
				n = start(t, nats, c.lane, ctl, dir)
			}
			write()
			if err = upload.Commit(t.Context()); c.refused {
				if !fault.Is(err, fault.Unavailable) {
					t.Fatalf("Commit after the loss of a staged block: %v", err)
				}
				return
			}
			must(err)
			restart()
			for h, want := range contents {
				if got, err := store.Get(t.Context(), h); err != nil || !bytes.Equal(got, want) {
					t.Errorf("block %s: %v", h, err)
				}
			}
		})
	}
}
