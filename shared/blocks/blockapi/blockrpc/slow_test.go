package blockrpc_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestSlowLinksDoNotTimeOut checks that timeouts apply only to transfers without progress. A block
// that takes longer than every timeout must be sent only once and must arrive, as must the blocks
// queued behind it.
func TestSlowLinksDoNotTimeOut(t *testing.T) {
	t.Parallel()
	const block, rate, limit, writers = 500_000, 150_000, 2 * time.Second, 2
	c, lines := direct(t, 3, 3, blockrpc.Options{WriteTimeout: limit, AttemptTimeout: limit, StragglerBytes: block})
	before := throttle(lines[:2], rate)
	began := time.Now()
	var wg sync.WaitGroup

	for range writers {
		wg.Go(func() {
			if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(block)); err != nil {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		})
	}
	wg.Wait()
	if took := time.Since(began); took < limit {
		t.Errorf("it took %v: nothing was slow", took)
	}
	sentOnce(t, lines[:2], before, writers, block)
}

// TestStalledLinks checks that a write fails if the links carry no data.
func TestStalledLinks(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Second
	c, lines := direct(t, 3, 3, blockrpc.Options{WriteTimeout: limit, AttemptTimeout: limit})
	for i, line := range lines[:2] {
		line.Rate.Store(1)
		// Make the node hang too, because a block falls back to NATS if no connection is open and the
		// handshake fails.
		c.nodes[c.ids[i]].Before(down)
	}
	_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(5_000_000)) // more than the socket buffers hold
	if !fault.Is(err, fault.Unavailable) && !fault.Is(err, fault.Overloaded) {
		t.Errorf("%v; ways: %+v", err, c.caller.Ways())
	}
}

// blackHole is a network in which no request makes progress.
type blackHole struct{ rpc.Caller }

func (blackHole) Gather(ctx context.Context, _ rpc.Target, _ rpc.Message, _ func(rpc.Answer) bool) error {
	<-ctx.Done()
	return ctx.Err()
}

func (b blackHole) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	return rpc.Message{}, fault.Wrap(fault.Indeterminate, b.Gather(ctx, to, m, nil), "no answer")
}

// TestWriteTimeout checks that a write without progress fails soon after WriteTimeout.
func TestWriteTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 * time.Second
		ring := ringOf([]object.NodeID{{1}, {2}, {3}}, 3)
		c, err := blockrpc.NewClient(blackHole{}, func() *layout.Ring { return ring }, blockrpc.Options{WriteTimeout: limit, AttemptTimeout: limit})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		began := time.Now()
		_, err = c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000))
		if took := time.Since(began); !fault.Is(err, fault.Unavailable) || took < limit || took > 2*limit {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// With one replica down, a write needs both others, even if their disks pause or are slow.
func TestSlowReplicasAreAwaitedWhileOneIsDown(t *testing.T) {
	for name, delay := range map[string]func(sinceStart time.Duration) time.Duration{
		"one pause":  func(sinceStart time.Duration) time.Duration { return max(2*time.Second-sinceStart, time.Millisecond) },
		"slow disks": func(time.Duration) time.Duration { return 2700 * time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 3, 3, nil, blockrpc.Options{})
				defer time.Sleep(time.Minute) // lets the abandoned requests end

				began := time.Now()
				c.nodes[c.ids[0]].Before(failing(fault.Unavailable))
				for _, id := range c.ids[1:] {
					c.nodes[id].Before(func(ctx context.Context, _ string) error {
						return patience.Sleep(ctx, delay(time.Since(began)))
					})
				}

				for i := range 3 {
					if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)); err != nil {
						t.Errorf("write %d: got %v after %v, want success on two replicas", i, err, time.Since(began))
					}
				}
			})
		})
	}
}

// A hung replica must not keep a write from a replica that restarts meanwhile.
func TestReturningReplicaIsTriedWhileOneHangs(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, nil, blockrpc.Options{AttemptTimeout: time.Minute})
		defer time.Sleep(2 * time.Minute) // lets the abandoned requests end

		c.nodes[c.ids[0]].Before(down)
		c.nodes[c.ids[1]].Before(failing(fault.Unavailable))
		time.AfterFunc(5*time.Second, func() { c.nodes[c.ids[1]].Before(nil) })

		_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000))
		require.NoError(t, err)
	})
}
