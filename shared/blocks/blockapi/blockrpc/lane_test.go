package blockrpc_test

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// direct returns a cluster that uses direct connections, and a fault-injecting proxy in front of
// each node.
func direct(t *testing.T, size, replicas int, o blockrpc.Options) (*cluster, []*rpctest.Line) {
	t.Helper()
	c := newCluster(t, size, replicas, nil, o)
	var lines []*rpctest.Line
	for _, id := range c.ids {
		at, err := freeport.Addr(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		line := rpctest.NewLine(t, at)
		if err := c.conns[id].Open(t.Context(), rpc.Inlet{Listen: at, Announce: line.Addr(), Afar: true}); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, line)
	}

	// Write and read blocks until all direct connections are up. The first blocks may use NATS.
	deadline := time.Now().Add(20 * time.Second)
	for {
		h, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(100))
		if err == nil {
			_, err = c.Get(t.Context(), h)
		}
		if err != nil {
			t.Fatal(err)
		}

		ways := c.caller.Ways()
		used := 0
		for _, l := range lines {
			if l.Passed() > 0 {
				used++
			}
		}
		if len(ways) == size && used == size {
			return c, lines
		}

		if time.Now().After(deadline) {
			t.Fatalf("%d of %d nodes are reached directly: %+v", used, size, ways)
		}
	}
}

// TestStoreConformanceOverDirectConnections runs the conformance suite on direct connections.
func TestStoreConformanceOverDirectConnections(t *testing.T) {
	c, _ := direct(t, 3, 3, blockrpc.Options{})
	blocktest.RunStore(t, func(*testing.T) blockapi.Store { return c })
}

// TestFaultyLinks cuts connections and flips bits in transit. Every acknowledged block must be stored,
// and no read may return wrong data.
func TestFaultyLinks(t *testing.T) {
	for name, spoil := range map[string]func(l *rpctest.Line){
		"cut":     func(l *rpctest.Line) { l.Cut.Store(150_000) },
		"damaged": func(l *rpctest.Line) { l.Damage.Store(200_000) },
	} {
		t.Run(name, func(t *testing.T) {
			c, lines := direct(t, 3, 3, blockrpc.Options{})
			for _, l := range lines {
				spoil(l)
			}

			var writers sync.WaitGroup
			for range 4 {
				writers.Go(func() {
					for range 25 {
						throughBadLines(t, c)
					}
				})
			}
			writers.Wait()
		})
	}
}

func throughBadLines(t *testing.T, c *cluster) {
	plain, owner := blocktest.Random(30_000), blocktest.Owner()
	h, err := c.Put(t.Context(), owner, bytes.Clone(plain))
	if err != nil {
		t.Errorf("Put: %v", err) // NATS is available as a fallback
		return
	}

	held := 0
	for _, n := range c.nodes {
		if _, refers := n.Has(h, owner); refers {
			held++
		}
	}
	if held < 2 {
		t.Errorf("acknowledged with %d copies", held)
	}

	got, err := c.Get(t.Context(), h)
	if err == nil && !bytes.Equal(got, plain) || err != nil && !fault.Is(err, fault.Corrupt) { // the error is Corrupt if bit flips hit the copies from all replicas
		t.Errorf("Get: %d bytes, %v", len(got), err)
	}
}

// TestOneSlowLink checks that one slow replica does not slow writers down. Writers skip the slow
// replica rather than flood its link.
func TestOneSlowLink(t *testing.T) {
	const block, rate = 100_000, 1_000_000
	c, lines := direct(t, 3, 3, blockrpc.Options{StragglerBytes: 5 * block})
	lines[0].Rate.Store(rate)
	before, began := lines[0].Passed(), time.Now()
	for range 100 { // would take ten seconds on the slow link
		if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(block)); err != nil {
			t.Fatal(err)
		}
	}
	// Allow for data in socket buffers and in flight.
	if sent, most := lines[0].Passed()-before, int64(time.Since(began).Seconds()*rate)+10*block; sent > most {
		t.Errorf("%d bytes were sent over a line for %d", sent, most)
	}
}

// TestTwoSlowLinks checks writes that need a slow replica for their quorum. No block is sent twice
// over a link. A write that times out fails with Overloaded, not Unavailable.
func TestTwoSlowLinks(t *testing.T) {
	const block, rate, writers = 50_000, 500_000, 20
	c, lines := direct(t, 3, 3, blockrpc.Options{StragglerBytes: 2 * block, WriteTimeout: time.Second})
	before := throttle(lines[:2], rate)
	var wg sync.WaitGroup
	var stored atomic.Int64

	for range writers {
		wg.Go(func() {
			for range 4 {
				_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(block))
				switch {
				case err == nil:
					stored.Add(1)
				case !fault.Is(err, fault.Overloaded):
					t.Errorf("%v: want overloaded", err)
				}
			}
		})
	}
	wg.Wait()
	if stored.Load() == 0 {
		t.Error("no block was stored")
	}
	sentOnce(t, lines[:2], before, 4*writers, block)
}

// throttle sets the rate of the links, and returns the bytes that each has carried so far.
func throttle(lines []*rpctest.Line, rate int64) (passed []int64) {
	for _, l := range lines {
		l.Rate.Store(rate)
		passed = append(passed, l.Passed())
	}
	return passed
}

// sentOnce fails the test if a link has carried more than the given number of blocks since the
// given byte counts were taken. The check counts bytes rather than requests, because small blocks
// from the setup may still be in flight.
func sentOnce(t *testing.T, lines []*rpctest.Line, before []int64, blocks, size int64) {
	t.Helper()
	for i, l := range lines {
		if sent := l.Passed() - before[i]; sent > blocks*size+size/2 {
			t.Errorf("%d bytes went over a line for %d blocks of %d", sent, blocks, size)
		}
	}
}

// TestReadsAvoidAHungReplica checks that reads switch quickly away from a replica that hangs, instead
// of each read waiting for AttemptTimeout.
func TestReadsAvoidAHungReplica(t *testing.T) {
	c, _ := direct(t, 3, 3, blockrpc.Options{AttemptTimeout: time.Minute, WriteTimeout: time.Minute})
	var stored []object.Hash
	for range 50 {
		h, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000))
		if err != nil {
			t.Fatal(err)
		}
		stored = append(stored, h)
	}

	c.nodes[c.ids[0]].Before(func(ctx context.Context, _ string) error {
		select {
		case <-ctx.Done():
		case <-t.Context().Done(): // or Close would wait a minute for a third copy that was still on its way
		}
		return ctx.Err()
	})

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second) // less than one AttemptTimeout
	defer cancel()

	for _, h := range stored {
		if _, err := c.Get(ctx, h); err != nil {
			t.Fatal(errors.Join(err, ctx.Err()))
		}
	}
}
