package blocks_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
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
		"undisturbed":                             {lane: rpc.NewLane()},
		"a node in this process restarts":         {lane: rpc.NewLane(), restart: true},
		"a node in this process loses its blocks": {lane: rpc.NewLane(), restart: true, refused: true},
		"a node in another process restarts":      {restart: true},
		"another node takes over":                 {lane: rpc.NewLane(), move: true},
	} {
		t.Run(name, func(t *testing.T) {
			nats, ctl, dir := rpctest.NATS(t), newControl(), t.TempDir()
			id, err := blocks.Identify(dir)
			require.NoError(t, err)
			ctl.set(ringOf(1, id))
			n, store := start(t, nats, c.lane, ctl, dir), client(t, nats, c.lane, ctl)

			restart := func() {
				require.NoError(t, n.stop())
				if c.refused {
					for _, name := range []string{"index", "segments", "commits"} {
						require.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
					}
				}
				n = start(t, nats, c.lane, ctl, dir)
			}

			upload := store.NewUpload(blocktest.Owner())
			contents := make(map[object.Hash][]byte)
			write := func() {
				plain := blocktest.Random(5000)
				require.NoError(t, upload.Write(t.Context(), append(store.Buffer(len(plain))[:0], plain...), func(h object.Hash) { contents[h] = plain }))
			}
			write()
			if c.restart {
				restart()
			}

			if c.move {
				_, err := store.At(id).List(t.Context(), blockapi.Listing{Epoch: 2}) // makes the old node adopt the epoch
				require.NoError(t, err)
				dir = t.TempDir()
				id, err = blocks.Identify(dir)
				require.NoError(t, err)
				ctl.set(ringOf(2, id))
				n = start(t, nats, c.lane, ctl, dir)
			}

			write()
			err = upload.Commit(t.Context())
			if c.refused {
				if !fault.Is(err, fault.Unavailable) {
					t.Fatalf("Commit after the loss of a staged block: %v", err)
				}
				return
			}
			require.NoError(t, err)

			restart()
			for h, want := range contents {
				if got, err := store.Get(t.Context(), h); err != nil || !bytes.Equal(got, want) {
					t.Errorf("block %s: %v", h, err)
				}
			}
		})
	}
}

// syncs returns the number of segment syncs of a running node.
func (c *cluster) syncs(id object.NodeID) uint64 {
	families, err := c.nodes[id].telemetry.Registry.Gather()
	for _, f := range families {
		if f.GetName() == "hangar_blocks_sync_duration_seconds" {
			return f.GetMetric()[0].GetHistogram().GetSampleCount()
		}
	}
	c.t.Fatalf("no metric of syncs: %v", err)
	return 0
}

// TestReplicasWriteSequentially checks that an upload and a refill each take one sync, and that the
// refill of a new node or a replaced disk keeps the order of the blocks.
func TestReplicasWriteSequentially(t *testing.T) {
	t.Parallel()
	const count = 64
	first, second := t.TempDir(), t.TempDir()
	c := newCluster(t, 2, 2)
	upload, position := c.NewUpload(blocktest.Owner()), make(map[object.Hash]int)
	for i := range count {
		if err := upload.Write(t.Context(), append(c.Buffer(2000)[:0], blocktest.Random(2000)...), func(h object.Hash) { position[h] = i }); err != nil {
			t.Fatal(err)
		}
	}

	if err := upload.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	spare := c.newNode()
	startOn := func(disks string) {
		c.nodes[spare] = startWith(t, c.nats, nil, c.ctl, c.dirs[spare], c.meta, func(cfg *blocks.Config) { cfg.RepairConcurrency, cfg.DataDirs = 1, disks })
	}
	startOn(first)
	c.changeTo(assignment(c.ids...))
	for _, id := range c.ids {
		if n := c.syncs(id); n != 1 {
			t.Errorf("node %s: %d syncs", id, n)
		}
	}

	c.stop(spare)
	if err := os.RemoveAll(first); err != nil {
		t.Fatal(err)
	}

	startOn(first + "=lost," + second)
	c.until("the replaced disk is refilled", func() bool {
		d, err := c.At(spare).Digests(t.Context(), 0, blockapi.Span{}, blockapi.Digest{})
		return err == nil && d.Complete
	})
	listed := 0
	l := (blockapi.Listing{DiskOrder: blockapi.Partitions{0xff}, Bytes: 2000})

	for {
		page, err := c.At(spare).List(t.Context(), l)
		if err != nil {
			t.Fatal(err)
		}

		for _, e := range page.Entries {
			if position[e.Hash] != listed {
				t.Fatalf("block %d is in place %d", position[e.Hash], listed)
			}
			listed++
		}

		l.After = page.Next
		if l.After == nil {
			break
		}
	}

	if listed != count {
		t.Errorf("%d of %d blocks are listed", listed, count)
	}
}
