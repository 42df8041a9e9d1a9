package blocks_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// sevenAttempts passes the first six waits of a repair's backoff, 630 seconds. The next one takes 640.
const sevenAttempts = 11 * time.Minute

// startWithBlock starts nodes that compare their blocks only once, and stores a block on all of them.
func startWithBlock(t *testing.T, nodes int) (c *cluster, h object.Hash, plain []byte) {
	c = newCluster(t, nodes, nodes)
	plain = blocktest.Random(5000)
	h = c.put(blocktest.Owner(), plain)
	c.alike(1, c.ids...)

	c.interval = time.Hour
	for _, id := range c.ids {
		c.stop(id)
		c.start(id)
	}
	return c, h, plain
}

// queueRepair reads a corrupt copy.
func (c *cluster) queueRepair(id object.NodeID, h object.Hash) {
	c.t.Helper()
	if err := c.holds(id, h, nil); !fault.Is(err, fault.Corrupt) {
		c.t.Fatalf("reading the corrupt copy: got %v, want a corruption", err)
	}
}

func TestRepairResumesWhenAReplicaReturns(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c, h, plain := startWithBlock(t, 3)
		bad, intact, lost := c.ids[0], c.ids[1], c.ids[2]
		c.stop(intact)
		c.stop(lost)
		c.damage(bad)
		c.queueRepair(bad, h)

		time.Sleep(sevenAttempts)
		c.start(intact)
		require.Eventually(t, "the copy is replaced", func() error { return c.holds(bad, h, plain) }, require.Within(90*time.Second))
	})
}

func TestRepairOfALostBlockBacksOff(t *testing.T) {
	for name, nodes := range map[string]int{"without replicas": 1, "all replicas are corrupt": 2} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c, h, _ := startWithBlock(t, nodes)
				for _, id := range c.ids {
					c.damage(id)
				}
				c.queueRepair(c.ids[0], h)

				time.Sleep(sevenAttempts)
				if got := c.count(c.ids[0], "hangar_blocks_resync_failed_total"); got != 7 {
					t.Errorf("failed attempts: got %v, want 7", got)
				}
			})
		})
	}
}

// A full node downloads the block in each attempt, so an offline replica must not make it try more often.
func TestRepairOnAFullDiskBacksOff(t *testing.T) {
	for name, offline := range map[string]int{"the first peer is offline": 1, "the second peer is offline": 2} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 3, 3)
				full := c.ids[0]
				c.stop(full)
				c.put(blocktest.Owner(), blocktest.Random(5000))
				c.stop(c.ids[offline])
				c.nodes[full] = startWith(t, c.nats, nil, c.ctl, c.dirs[full], c.meta, func(cfg *blocks.Config) { cfg.ReserveMiB = 1 << 40 })

				time.Sleep(sevenAttempts)
				if got := c.count(full, "hangar_blocks_resync_failed_total"); got != 7 {
					t.Errorf("failed attempts: got %v, want 7", got)
				}
			})
		})
	}
}

// A node hands over a block that only it has, such as the leftover of a failed upload, and dies. The
// repair waits for that node only while it is a replica. Otherwise the disk would be "syncing" forever.
func TestRepairEndsWhenItsOnlySourceIsReplaced(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 3, 2)
		receiver, dead, replacement := c.ids[0], c.ids[1], c.ids[2]
		c.stop(dead)
		offer := []blockapi.Entry{{Hash: object.Hash{1}, Owners: []blockapi.Owner{blocktest.Owner()}}}
		if lacking, err := c.At(receiver).Confirm(t.Context(), 1, dead, offer); err != nil || len(lacking) != 1 {
			t.Fatalf("confirming an unknown block: got %v, %v, want it to be lacking", lacking, err)
		}

		ended := func() bool { return c.count(receiver, "hangar_blocks_resync_done_total") == 1 }
		time.Sleep(sevenAttempts)
		if ended() {
			t.Fatal("the repair has ended, although an offline replica has the block")
		}

		c.ctl.set(everywhere(2, receiver, replacement))
		require.Eventually(t, "the repair ends", func() error { return require.That(ended(), "it is still queued") }, require.Within(90*time.Second))
	})
}
