package blocks_test

import (
	"fmt"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// lostReferences reads all pages of a node's lost references.
func (c *cluster) lostReferences(id object.NodeID) (all []nodeapi.LostReference, err error) {
	page := (nodeapi.LostPage{})
	for {
		page, err = c.operate(id).LostBlocks(c.t.Context(), page.Next)
		all = append(all, page.References...)
		if err != nil || page.Next == nil {
			return all, err
		}
	}
}

func (c *cluster) awaitLossReported(id object.NodeID, want bool) {
	c.t.Helper()
	c.until(fmt.Sprint("health reports lost data: ", want), func() bool {
		return strings.Contains(fmt.Sprint(c.nodes[id].telemetry.Health.Warnings()), "data is lost") == want
	})
}

func (c *cluster) corruptLastBlock(id object.NodeID) {
	c.t.Helper()
	c.damage(id)
	c.set(id, "scrub-tranquility", "0")
	c.completed(id, nodeapi.RepairScrub, "scrub")
}

func TestBlockIsLostOnlyIfNoReplicaHasIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 2)
	a, b, plain := c.ids[0], c.ids[1], blocktest.Random(5000)
	h := c.put(blocktest.Owner(), plain)
	c.damage(b)
	c.stop(b)
	c.corruptLastBlock(a)

	c.until("the list admits that a replica is offline", func() bool {
		lost, err := c.lostReferences(a)
		if len(lost) > 0 {
			t.Fatalf("reported as lost while a replica is offline: %v", lost)
		}
		return fault.Is(err, fault.Unavailable)
	})

	c.start(b)
	c.awaitLossReported(a, true)
	if lost, err := c.lostReferences(a); err != nil || len(lost) != 1 || lost[0].Block != h {
		t.Errorf("lost references: %v, %v", lost, err)
	}
	c.put(blocktest.Owner(), plain)
	c.awaitLossReported(a, false)
}

func TestScrubEndsWithItsFindingsInHealth(t *testing.T) {
	t.Parallel()
	for _, copies := range []int{1, 2} {
		c := newCluster(t, copies, copies)
		c.put(blocktest.Owner(), blocktest.Random(5000))
		for _, other := range c.ids[1:] {
			c.damage(other)
		}

		c.corruptLastBlock(c.ids[0])
		if got := fmt.Sprint(c.nodes[c.ids[0]].telemetry.Health.Warnings()); !strings.Contains(got, "data is lost") {
			t.Errorf("warnings with %d copies: got %s, want lost data", copies, got)
		}
	}
}

func TestLostListPagesThroughAllLiveOwners(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	const blocks, owners = 3, 40
	for range blocks {
		deleted := blocktest.Owner()
		h := c.put(deleted, blocktest.Random(5000))
		for i := range owners {
			o := blocktest.Owner()
			o.Key = fmt.Sprintf("%01000d", i) // long keys spread one block over several pages
			if err := c.Reference(t.Context(), o, []object.Hash{h}); err != nil {
				t.Fatal(err)
			}
		}
		c.meta.kill(deleted)
		c.corruptLastBlock(c.ids[0])
	}

	if lost, err := c.lostReferences(c.ids[0]); err != nil || len(lost) != blocks*owners {
		t.Errorf("%d lost references, want %d: %v", len(lost), blocks*owners, err)
	}
}

func TestAcceptedLossDoesNotHideTheNext(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	for range 2 {
		c.put(blocktest.Owner(), blocktest.Random(5000))
		c.corruptLastBlock(c.ids[0])
		c.awaitLossReported(c.ids[0], true)
		c.set(c.ids[0], "accept-loss", "current")
		c.awaitLossReported(c.ids[0], false)
	}
}
