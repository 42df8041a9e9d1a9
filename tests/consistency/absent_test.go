package consistency

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestAbsentReplica checks that reads and writes continue while a block node hangs or is down. No
// process may buffer that node's blocks without limit, and repair must deliver the blocks
// afterwards.
func TestAbsentReplica(t *testing.T) {
	t.Parallel()
	const zone, mostMiB = "zone-1", 250
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 1, Bin: bin(t)})
	if err != nil {
		t.Fatal(err)
	}

	gateway := workload.NewClient(c.Members()[len(c.Members())-1].API, c.Client(zone)).Patient()
	var all []workload.Object
	write := func(when string) {
		t.Helper()
		const writers, each, size = 8, 3, 3 << 20
		var mu sync.Mutex
		var wg sync.WaitGroup
		for w := range writers {
			wg.Go(func() {
				for i := range each {
					o := workload.NewObject(fmt.Sprintf("%s/%d/%d", when, w, i), w, len(when)*1000+i, size)
					err := gateway.PutObject(ctx, o)
					if err == nil {
						err = gateway.ReadBack(ctx, o)
					}
					if err != nil {
						t.Errorf("%s: %v", when, err)
					}
					mu.Lock()
					all = append(all, o)
					mu.Unlock()
				}
			})
		}
		wg.Wait()
	}

	write("all")
	require.Eventually(t, "the returned node catches up", func() error { // the next scheduled comparison is long after this test
		rounds, err := c.Metric(ctx, "blocks-1", "hangar_blocks_compare_rounds_total")
		if err == nil && rounds == 0 {
			return errors.New("the first node has not compared its blocks with others")
		}
		return err
	}, require.During(ctx))

	if err := c.Signal("blocks-1", child.Pause); err != nil {
		t.Fatal(err)
	}
	write("hanging")
	if err := c.Signal("blocks-1", child.Resume); err != nil {
		t.Fatal(err)
	}
	if err := c.Kill("blocks-2"); err != nil {
		t.Fatal(err)
	}

	write("dead")
	for _, m := range c.Members() {
		if m.Name == "blocks-2" || harness.RaceDetector(t) {
			continue
		}
		if peak, err := c.PeakMemory(m.Name); err != nil || peak>>20 > mostMiB {
			t.Errorf("%s took %d MiB, %v", m.Name, peak>>20, err)
		}
	}

	if err := c.Start("blocks-2"); err != nil {
		t.Fatal(err)
	}
	awaitRepair(ctx, t, c)
	for _, name := range []string{"blocks-2", "blocks-3"} { // proves that blocks-1 has every block
		if err := c.Kill(name); err != nil {
			t.Fatal(err)
		}
	}

	for _, o := range all {
		if err := gateway.ReadBack(ctx, o); err != nil {
			t.Errorf("with the node that hung alone: %v", err)
		}
	}
}

// awaitRepair waits until all block nodes hold the same number of blocks.
func awaitRepair(ctx context.Context, t *testing.T, c *fleet.Fleet) {
	t.Helper()
	require.Eventually(t, "the repair ends", func() error {
		var held [3]float64
		for i := range held {
			var err error
			if held[i], err = c.Metric(ctx, fmt.Sprintf("blocks-%d", i+1), "hangar_blocks_stored_blocks"); err != nil {
				return err
			}
		}
		if held[0] != held[1] || held[1] != held[2] {
			return fmt.Errorf("the nodes hold %v blocks", held)
		}
		return nil
	}, require.During(ctx))
}
