package blockrpc_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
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
