package blocks_test

import (
	"maps"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// spreadOver changes the layout to two replicas on the given disks, with a witness per partition if
// there is a third disk. When the change ends, both replicas must have the given blocks.
func (c *cluster) spreadOver(disks []object.NodeID, all map[object.Hash][]byte, dead ...object.NodeID) {
	c.t.Helper()
	joint := c.copyTo(disks, dead...)
	for h, plain := range all {
		c.mustHold(map[object.Hash][]byte{h: plain}, joint.Sets(layout.OfHash(h, bits))[1][:2]...)
	}
	c.ctl.set(*joint.End(false))
}

// copyTo begins such a change, and returns its ring once the change may end.
func (c *cluster) copyTo(disks []object.NodeID, dead ...object.NodeID) *layout.Ring {
	c.t.Helper()
	in := layout.Input{Bits: bits, ReplicationFactor: 2, Previous: c.ctl.ring()}
	for _, id := range disks {
		in.Nodes = append(in.Nodes, layout.Node{ID: id, Zone: "box", Capacity: 1 << 40})
	}

	a, err := layout.Compute(in)
	if err != nil {
		c.t.Fatal(err)
	}
	if len(disks) > 2 {
		a = a.WithPartitionWitnessesAfter(in.Previous, in.Nodes)
	}

	joint := c.begin(a, dead...)
	for _, n := range disks {
		order := nodeapi.Transfer{Epoch: joint.Epoch, Skip: dead}
		for p := range layout.Partition(1 << bits) {
			if joint.Changes(p) && joint.Sets(p)[1].Has(n) {
				order.Partitions = append(order.Partitions, p)
			}
		}
		c.until("a disk is filled", func() bool {
			progress, err := nodeapi.AskTransfer(c.t.Context(), c.admin, "blocks", n, order)
			return err == nil && len(progress.Done) == len(order.Partitions)
		})
	}
	return joint
}

// references counts the references on the given nodes.
func (c *cluster) references(nodes []object.NodeID) (n int) {
	for _, id := range nodes {
		n += int(c.all(id).Refs)
	}
	return n
}

// TestEveryBlockStaysOnTwoDisks grows one disk to four, and then loses one disk after another.
func TestEveryBlockStaysOnTwoDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 1)
	all := written(t, c.Client, 30)
	c.spreadOver(c.ids[:3], all)
	c.spreadOver(c.ids, all)

	for disks := c.ids; len(disks) > 2; disks = disks[1:] {
		c.until("each block is stored twice", func() bool { return c.references(disks) == 2*len(all) })
		c.stop(disks[0])
		before := c.references(disks[1:])
		maps.Copy(all, written(t, c.Client, 20))
		if added := c.references(disks[1:]) - before; added != 2*20 {
			t.Fatalf("20 blocks were stored %d times while a disk was down", added)
		}
		c.spreadOver(disks[1:], all, disks[0])
	}
}

// TestFullDiskHoldsUpNoChange replaces a dead disk, adds one and drains one, while a disk takes no block.
func TestFullDiskHoldsUpNoChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 1)
	c.spreadOver(c.ids[:3], nil)

	full := c.ids[0]
	c.stop(full)
	c.nodes[full] = startWith(t, c.nats, nil, c.ctl, c.dirs[full], c.meta, func(cfg *blocks.Config) { cfg.ReserveMiB = 1 << 40 })
	all := written(t, c.Client, 40)

	change := func(disks []object.NodeID, dead ...object.NodeID) {
		joint := c.copyTo(disks, dead...)
		for h, plain := range all {
			set := joint.Sets(layout.OfHash(h, bits))[1]
			if holders := slices.DeleteFunc(set, func(n object.NodeID) bool { return c.holds(n, h, plain) != nil }); len(holders) < 2 {
				t.Fatalf("block %s is on %d members of its next replica set, want 2", h, len(holders))
			}
		}
		c.ctl.set(*joint.End(false))
	}

	c.stop(c.ids[1])
	change([]object.NodeID{full, c.ids[2], c.ids[3]}, c.ids[1])
	change([]object.NodeID{full, c.ids[2], c.ids[3], c.ids[4]})
	change([]object.NodeID{full, c.ids[3], c.ids[4]}) // the full disk gains partitions
}

// TestFailedUploadsHoldUpNoChange replaces one of three full disks. It was the last to fill, and has the
// only copies of blocks whose uploads failed.
func TestFailedUploadsHoldUpNoChange(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 4, 1)
		c.spreadOver(c.ids[:3], nil)
		fill := func(id object.NodeID) {
			c.stop(id)
			c.nodes[id] = startWith(t, c.nats, nil, c.ctl, c.dirs[id], c.meta, func(cfg *blocks.Config) { cfg.ReserveMiB = 1 << 40 })
		}

		fill(c.ids[0])
		fill(c.ids[1])
		for range 60 {
			if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(2000)); err == nil {
				t.Fatal("an upload has succeeded on one of three disks")
			}
		}
		c.until("the third disk has leftovers", func() bool { return c.references(c.ids[2:3]) > 0 })
		fill(c.ids[2])
		c.copyTo([]object.NodeID{c.ids[0], c.ids[1], c.ids[3]})
	})
}
