package blocks_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
)

// TestIdenticalReplicasCompareInOneRequest checks that a comparison round between identical replicas takes
// one request per peer, however the partitions are distributed.
func TestIdenticalReplicasCompareInOneRequest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 3)
	ring := everywhere(2, c.ids...)
	for p := range ring.Assign {
		ring.Assign[p] = []uint16{uint16(p % 3), uint16((p + 1) % 3)}
	}

	c.ctl.set(ring)
	for range 40 {
		c.put(blocktest.Owner(), blocktest.Random(100))
	}

	rounds := func(n float64) {
		from := c.rounds(c.ids[0])
		c.until("the node has compared", func() bool { return c.rounds(c.ids[0]) >= from+n })
	}
	rounds(2)
	nc, err := nats.Connect("", nats.InProcessServer(c.nats.InProcess()))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()

	all := func() (n int64) {
		for _, id := range c.ids {
			n += int64(c.rounds(id))
		}
		return n
	}

	var questions atomic.Int64
	before := all()
	if _, err := nc.Subscribe("hangar.blocks.n.>", func(m *nats.Msg) {
		if strings.Contains(m.Subject, ".digests.") {
			questions.Add(1)
		}
	}); err != nil {
		t.Fatal(err)
	}

	rounds(3)
	if asked, begun := questions.Load(), all()-before+3; asked == 0 || asked > 2*begun {
		t.Errorf("%d questions in %d rounds", asked, begun)
	}
}

func TestDigestsFollowWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	node := c.At(c.ids[0])
	for refs := range int64(3) {
		if d, err := node.Sum(t.Context(), blockapi.Partitions{0xff}); err != nil || d.Refs != refs || !d.Same(c.all(c.ids[0])) {
			t.Errorf("%+v of %d references: %v", d, refs, err)
		}
		c.put(blocktest.Owner(), blocktest.Random(100))
	}

	for _, bytes := range []int{3, 1 << 14} {
		if _, err := node.Sum(t.Context(), make(blockapi.Partitions, bytes)); !fault.Is(err, fault.Invalid) {
			t.Errorf("%d partitions: %v", 8*bytes, err)
		}
	}
}
