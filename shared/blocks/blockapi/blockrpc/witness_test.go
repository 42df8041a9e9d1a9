package blockrpc_test

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestAFullWitnessRefusesAtOnce checks that a write fails before its timeout if the witness node's
// disk is full and a full replica is down. Writes succeed again as soon as the full replica is
// back.
func TestAFullWitnessRefusesAtOnce(t *testing.T) {
	c := newCluster(t, 3, 3, nil, blockrpc.Options{WriteTimeout: time.Hour})
	keeper, witness := c.ids[1], c.ids[2]
	ring := ringOf(c.ids, 3)
	ring.Witness = witness
	c.ring.Store(ring)
	c.nodes[witness].Before(failing(fault.StorageFull))

	for _, gone := range []bool{false, true, false} {
		c.nodes[keeper].Before(nil)
		if gone {
			c.nodes[keeper].Before(failing(fault.Unavailable))
		}
		_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000))
		if gone && !fault.Is(err, fault.StorageFull) || !gone && err != nil {
			t.Fatalf("keeper gone: %v: %v", gone, err)
		}
	}
}

// A restore sends a block only after Reference has failed with NotFound.
func TestReferenceToALostBlockIsNotFoundWithAWitness(t *testing.T) {
	c := newCluster(t, 3, 3, nil, blockrpc.Options{})
	ring := ringOf(c.ids, 3)
	ring.Witness = c.ids[2]
	c.ring.Store(ring)
	for _, n := range c.nodes {
		n.Before(func(_ context.Context, op string) error {
			if op == "get" {
				return fault.New(fault.Corrupt, "bit rot")
			}
			return nil
		})
	}

	if err := c.Reference(t.Context(), blocktest.Owner(), []object.Hash{{1}}); !fault.Is(err, fault.NotFound) {
		t.Errorf("got %v, want NotFound", err)
	}
}

// A node with a hung disk may go on answering reads from the page cache.
func TestWitnessSubstitutesForAReplicaThatCannotWrite(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, nil, blockrpc.Options{WriteTimeout: 20 * time.Second, AttemptTimeout: time.Minute})
		ring := ringOf(c.ids, 3)
		ring.Witness = c.ids[2]
		c.ring.Store(ring)
		c.nodes[c.ids[0]].Before(func(_ context.Context, op string) error {
			if op != "get" {
				<-t.Context().Done()
			}
			return nil
		})

		written := make(chan error, 1)
		go func() {
			_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000))
			written <- err
		}()
		for reads := time.Tick(20 * time.Millisecond); len(written) == 0; <-reads {
			if _, err := c.Fetch(t.Context(), ring.Epoch, c.ids[:1], object.Hash{1}); !fault.Is(err, fault.NotFound) {
				t.Fatal(err)
			}
		}

		if err := <-written; err != nil {
			t.Fatal(err)
		}
	})
}
