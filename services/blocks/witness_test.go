package blocks_test

import (
	"bytes"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// witnessed starts four nodes: two full replicas, a witness (a node that stores blocks only while a
// full replica lacks them), and a spare node.
func witnessed(t *testing.T) (c *cluster, a, b, witness, spare object.NodeID) {
	c = newCluster(t, 4, 2)
	a, b, witness, spare = c.ids[0], c.ids[1], c.ids[2], c.ids[3]
	c.changeTo(assignment(a, b).WithWitness(witness))
	return c, a, b, witness, spare
}

// begin starts a layout change by publishing the joint ring of the old and the new assignment. It
// then waits until all nodes, except the given offline nodes, have adopted the ring's epoch.
func (c *cluster) begin(to layout.Assignment, away ...object.NodeID) *layout.Ring {
	c.t.Helper()
	joint := c.ctl.ring().Begin(to)
	c.ctl.set(*joint)
	for _, n := range joint.Nodes {
		c.until("a node has adopted the epoch", func() bool {
			if contains(away, n) {
				return true
			}
			a, err := nodeapi.AskAdopt(c.t.Context(), c.admin, "blocks", n, joint.Epoch)
			return err == nil && a.Epoch >= joint.Epoch
		})
	}
	return joint
}

// order asks a node to transfer all partitions, as the coordinator of a layout change does.
func (c *cluster) order(joint *layout.Ring, n object.NodeID, skip ...object.NodeID) (done bool, complaint string) {
	order := nodeapi.Transfer{Epoch: joint.Epoch, Skip: skip}
	for p := range 1 << bits {
		order.Partitions = append(order.Partitions, layout.Partition(p))
	}
	p, err := nodeapi.AskTransfer(c.t.Context(), c.admin, "blocks", n, order)
	return err == nil && len(p.Done) == len(order.Partitions), p.Error
}

// finish ends a layout change once all members of the new assignment report that they are done.
func (c *cluster) finish(joint *layout.Ring, skip ...object.NodeID) {
	c.t.Helper()
	for _, n := range joint.Sets(0)[1] {
		c.until("a node is done", func() bool { done, _ := c.order(joint, n, skip...); return done })
	}
	c.ctl.set(*joint.End(false))
}

func (c *cluster) changeTo(to layout.Assignment) { c.finish(c.begin(to)) }

// written stores n random blocks through a client, and returns them by hash.
func written(t *testing.T, by *blockrpc.Client, n int) map[object.Hash][]byte {
	t.Helper()
	all := map[object.Hash][]byte{}
	for range n {
		plain := blocktest.Random(2000)
		h, err := by.Put(t.Context(), blocktest.Owner(), plain)
		if err != nil {
			t.Fatal(err)
		}
		all[h] = plain
	}
	return all
}

func (c *cluster) mustHold(all map[object.Hash][]byte, nodes ...object.NodeID) {
	c.t.Helper()
	for _, n := range nodes {
		for h, plain := range all {
			if err := c.holds(n, h, plain); err != nil {
				c.t.Fatalf("node %s: %v", n, err)
			}
		}
	}
}

// TestWitnessSubstitutesForOfflineReplica checks that each acknowledged block is on two nodes, and that the witness
// node keeps a block only until both full replicas have the block.
func TestWitnessSubstitutesForOfflineReplica(t *testing.T) {
	t.Parallel()
	c, a, b, witness, _ := witnessed(t)
	before := written(t, c.Client, 20)
	c.alike(20, a, b)
	c.alike(0, witness)

	c.stop(b)
	meanwhile := written(t, c.Client, 10)
	c.mustHold(meanwhile, a, witness)
	for h, plain := range before { // like CopyObject, reference a block that the witness lacks
		if err := c.Reference(t.Context(), blocktest.Owner(), []object.Hash{h}); err != nil {
			t.Fatal(err)
		}
		c.mustHold(map[object.Hash][]byte{h: plain}, witness)
		break
	}

	c.stop(a)
	c.start(b)
	for h, plain := range meanwhile {
		if got, err := c.Get(t.Context(), h); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("a block that the other keeper took: %v", err)
		}
	}
	c.alike(31, b)
	c.mustHold(meanwhile, witness) // node a is down, and has not confirmed these blocks
	c.start(a)
	c.alike(0, witness)
	c.alike(31, a, b)
}

// TestFullReplicaIsReplacedBesideAWitness replaces a lost full replica after the second full replica
// has missed blocks. The surviving replica and the witness node together have all blocks, but the
// layout change may finish only once the lost node is declared dead.
func TestFullReplicaIsReplacedBesideAWitness(t *testing.T) {
	t.Parallel()
	c, a, b, witness, spare := witnessed(t)
	before := written(t, c.Client, 10)
	c.alike(10, a, b)
	c.stop(b)
	meanwhile := written(t, c.Client, 10)
	c.stop(a)
	c.start(b)
	joint := c.begin(assignment(spare, b).WithWitness(witness), a)

	c.until("the new node says that it waits", func() bool {
		done, complaint := c.order(joint, spare)
		if done {
			t.Fatal("the new node is complete without a word about the lost keeper")
		}
		return complaint != ""
	})

	c.finish(joint, a)
	c.mustHold(before, spare, b)
	c.mustHold(meanwhile, spare, b)
	c.alike(0, witness)
}

// TestAWitnessIsReplaced replaces a lost witness node. The new witness copies no blocks, so the
// layout change must not end before both full replicas have the blocks that the old witness held.
func TestAWitnessIsReplaced(t *testing.T) {
	t.Parallel()
	c, a, b, witness, spare := witnessed(t)
	c.interval = time.Hour
	c.stop(b)
	c.start(b)
	c.until("the keeper has compared at its start", func() bool { return c.rounds(b) > 0 })
	line := &cut{Caller: rpctest.Connect(t, c.nats, rpc.Options{}), node: b}
	line.away.Store(true)
	writer, err := blockrpc.NewClient(line, c.ctl.ring, blockrpc.Options{Buffers: &c.ctl.buffers})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(writer.Close)

	all := written(t, writer, 40)
	c.stop(witness)
	c.finish(c.begin(assignment(a, b).WithWitness(spare), witness))
	c.mustHold(all, a, b)
	c.alike(0, spare)
}

// TestWitnessPromotionAndDemotion turns a witness into a full replica and back, while clients
// write.
func TestWitnessPromotionAndDemotion(t *testing.T) {
	t.Parallel()
	c, a, b, witness, _ := witnessed(t)
	before := written(t, c.Client, 20)
	stop := c.load(func() {})
	c.changeTo(assignment(a, b, witness))
	c.mustHold(before, witness)
	c.changeTo(assignment(a, b).WithWitness(witness))
	all := stop()
	c.alike(0, witness)
	c.mustHold(all, a, b)
	c.mustHold(before, a, b)
}
