package blockrpc_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// threeZones returns a cluster of three zones with one node each. The client is in the first zone.
// The client's links to the other zones are limited to the given bytes per second, where 0 means
// unlimited.
func threeZones(t *testing.T, rate int64, caller func(rpc.Caller) rpc.Caller) *cluster {
	t.Helper()
	c, lines := direct(t, 3, 3, blockrpc.Options{})
	for _, l := range lines[1:] {
		l.Rate.Store(rate)
	}
	return withRemoteZones(t, c, caller)
}

// simulatedZones is threeZones for a fake clock. Each remote link carries one block at a time.
func simulatedZones(t *testing.T, perBlock time.Duration, caller func(rpc.Caller) rpc.Caller) *cluster {
	t.Helper()
	c := newCluster(t, 3, 3, nil, blockrpc.Options{})
	for _, id := range c.ids[1:] {
		link := make(chan struct{}, 1)
		c.nodes[id].Before(func(_ context.Context, op string) error {
			if op == "put" {
				link <- struct{}{}
				time.Sleep(perBlock)
				<-link
			}
			return nil
		})
	}
	return withRemoteZones(t, c, caller)
}

// withRemoteZones gives a cluster a client for which only the first node is local.
func withRemoteZones(t *testing.T, c *cluster, caller func(rpc.Caller) rpc.Caller) *cluster {
	t.Helper()
	client, err := blockrpc.NewClient(caller(c.caller), c.ring.Load, blockrpc.Options{Far: func(n object.NodeID) bool { return n != c.ids[0] }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.Client = client
	return c
}

func same(c rpc.Caller) rpc.Caller { return c }

// putCounter counts the blocks that a client sends to each node. Counting at the receiving nodes
// would include late copies of the setup blocks that opened the direct connections.
type putCounter struct {
	rpc.Caller
	mu   sync.Mutex
	puts map[object.NodeID]int
}

func (p *putCounter) wrap(c rpc.Caller) rpc.Caller {
	p.Caller, p.puts = c, map[object.NodeID]int{}
	return p
}

func (p *putCounter) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	if strings.Contains(to.Subject, ".put.") {
		p.mu.Lock()
		p.puts[to.Nodes[0]]++
		p.mu.Unlock()
	}
	return p.Caller.Call(ctx, to, m)
}

func (p *putCounter) to(nodes []object.NodeID) (sum int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range nodes {
		sum += p.puts[n]
	}
	return sum
}

// countCopies counts the nodes that hold a block, and the nodes that were asked to fetch it from a
// remote replica.
func countCopies(c *cluster, h object.Hash, owner blockapi.Owner) (held, fetching int) {
	for _, n := range c.nodes {
		if has, refers := n.Has(h, owner); has && refers {
			held++
		} else if from, told := n.Fetching(h); told {
			if has, _ := c.nodes[from].Has(h, owner); has && from != c.ids[0] {
				fetching++
			}
		}
	}
	return held, fetching
}

// TestSlowLinkIsCrossedOnce checks that each block is sent to only one remote zone, and that the
// third zone fetches the block from that remote zone rather than from the writer's zone.
func TestSlowLinkIsCrossedOnce(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		const size, blocks = 200_000, 12
		var sent putCounter
		c := simulatedZones(t, 200*time.Millisecond, sent.wrap)
		var writers sync.WaitGroup
		for range blocks {
			writers.Go(func() {
				owner := blocktest.Owner()
				h, err := c.Put(t.Context(), owner, blocktest.Random(size))
				if err != nil {
					t.Error(err)
					return
				}

				err = require.Poll(t.Context(), func() error {
					held, fetching := countCopies(c, h, owner)
					return require.That(held == 2 && fetching == 1, "got %d copies and %d fetches, want 2 and 1", held, fetching)
				}, require.Within(20*time.Second))
				if err != nil {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		if n := sent.to(c.ids[1:]); n != blocks {
			t.Errorf("%d blocks crossed the line %d times", blocks, n)
		}
	})
}

// TestShortPauseCausesNoResend checks that a block is not resent to another zone if its receiver
// pauses for less time than resending would take.
func TestShortPauseCausesNoResend(t *testing.T) {
	t.Parallel()
	const size, rate, pause = 400_000, 200_000, 1500 * time.Millisecond
	var sent putCounter
	c := threeZones(t, rate, sent.wrap)
	put := func() {
		if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(size)); err != nil {
			t.Fatal(err)
		}
	}

	put() // lets the client measure the links
	before := sent.to(c.ids[1:])
	for _, id := range c.ids[1:] {
		c.nodes[id].Before(func(ctx context.Context, op string) error {
			if op != "put" {
				return nil
			}
			ctx, cancel := context.WithTimeout(ctx, pause)
			defer cancel()
			<-ctx.Done() // simulates a disk that has to spin up
			return nil
		})
	}

	put()
	if n := sent.to(c.ids[1:]) - before; n != 1 {
		t.Errorf("a block crossed the line %d times", n)
	}
}

// TestFastLinksCarryAllReplicas checks that the writer sends all three copies itself if the links
// are fast.
func TestFastLinksCarryAllReplicas(t *testing.T) {
	t.Parallel()
	c := threeZones(t, 0, same)
	require.Until(t, "three copies by the writer", func() bool {
		owner := blocktest.Owner()
		h, err := c.Put(t.Context(), owner, blocktest.Random(50_000))
		if err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if held, fetching := countCopies(c, h, owner); held == 3 || fetching > 0 {
				return held == 3
			}
			time.Sleep(time.Millisecond) // the last copy may arrive after Put has returned
		}
		return false
	}, require.Within(20*time.Second))
}

// TestForwardedBlocksReachAQuorumUnderFaults checks, under several faults, that an acknowledged block is on a majority
// of replicas. Every other working replica must have the block, or have been asked to fetch it.
func TestForwardedBlocksReachAQuorumUnderFaults(t *testing.T) {
	t.Parallel()
	nothing := func(*cluster) {}
	for name, test := range map[string]struct {
		spoil          func(c *cluster)
		held, fetching int
	}{
		"nothing":              {nothing, 2, 1},
		"the own disk is full": {func(c *cluster) { c.nodes[c.ids[0]].Before(failing(fault.StorageFull)) }, 2, 0},
		"a zone is away":       {func(c *cluster) { c.serves[c.ids[2]].Close() }, 2, 0},
		"a zone hangs":         {func(c *cluster) { c.nodes[c.ids[2]].Before(down) }, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := threeZones(t, 500_000, same)
			test.spoil(c)
			for range 6 {
				owner := blocktest.Owner()
				h, err := c.Put(t.Context(), owner, blocktest.Random(100_000))
				if err != nil {
					t.Fatal(err)
				}
				require.Until(t, "the copies that there can be", func() bool {
					held, fetching := countCopies(c, h, owner)
					return held == test.held && fetching == test.fetching
				}, require.Within(20*time.Second))
			}
		})
	}
}
