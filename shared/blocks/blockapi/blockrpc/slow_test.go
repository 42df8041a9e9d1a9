package blockrpc_test

import (
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
)

// TestSlowLinesTakeTheirTime: a block that needs longer than any limit arrives, sent once,
// and so do those that wait for it. Limits are for silence.
func TestSlowLinesTakeTheirTime(t *testing.T) {
	t.Parallel()
	const block, rate, limit, writers = 500_000, 150_000, 2 * time.Second, 2
	c, lines := direct(t, 3, 3, blockrpc.Options{WriteTimeout: limit, AttemptTimeout: limit, StragglerBytes: block})
	before := slow(lines[:2], rate)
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

// TestLinesThatStandStill: where nothing arrives, writers hear so soon.
func TestLinesThatStandStill(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Second
	c, lines := direct(t, 3, 3, blockrpc.Options{WriteTimeout: limit, AttemptTimeout: limit})
	for i, line := range lines[:2] {
		line.Rate.Store(1)
		// A block that finds no open connection goes over NATS when the greeting fails.
		c.nodes[c.ids[i]].Before(down)
	}
	began := time.Now()
	_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(5_000_000)) // more than sockets hold
	if took := time.Since(began); !fault.Is(err, fault.Unavailable) && !fault.Is(err, fault.Overloaded) || took > 5*limit {
		t.Errorf("after %v: %v; ways: %+v", took, err, c.caller.Ways())
	}
}
