package consistency

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/plan"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// bornWith returns the environment of a new cluster with the given replication factor. The cluster
// has few partitions, so that a layout change takes about a second.
func bornWith(copies int) map[string][]string {
	return map[string][]string{fleet.Admin: {fmt.Sprintf("HANGAR_REPLICATION_FACTOR=%d", copies), "HANGAR_PARTITION_BITS=4"}}
}

// TestReplicationFactorChangeUnderFaults changes the replication factor from 1 to 3, 2 and 1 while clients write.
// One change is aborted, and during each other change a node or the admin process is killed. The
// clients' history must stay consistent.
func TestReplicationFactorChangeUnderFaults(t *testing.T) {
	t.Parallel()
	s := seed(t)
	t.Logf("seed %d", s)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 2, Bin: bin(t), Env: bornWith(1)})
	if err != nil {
		t.Fatal(err)
	}

	rng := rand.New(rand.NewPCG(s, 36))
	change := func(ctx context.Context, n *nemesis.Nemesis, copies int, abort bool) error {
		if err := c.Layouts().Copies(ctx, copies); err != nil {
			return err
		}
		if err := c.Layouts().Apply(ctx, []fleet.Role{}); err != nil {
			return err
		}

		time.Sleep(time.Duration(rng.Int64N(int64(time.Second)))) // a random moment
		if abort {
			n.Say("aborted")
			return c.Layouts().Abort(ctx)
		}

		victims := append(n.Named(fleet.Meta), append(n.Named(fleet.Blocks), "admin-1")...)
		victim := victims[rng.IntN(len(victims))]
		n.Say("%d copies: %s is killed", copies, victim)
		if err := c.Kill(victim); err != nil {
			return err
		}
		if err := c.Start(victim); err != nil {
			return err
		}
		if err := c.AwaitHealthy(ctx, victim); err != nil {
			return err
		}

		began := time.Now()
		defer func() { n.Say("%d copies after another %v", copies, time.Since(began).Round(time.Millisecond)) }()
		return c.Layouts().AwaitStable(ctx)
	}

	r := Run{
		Cluster: c, Plan: plan.Plan{Seed: s}, Evidence: evidence(t, s), Say: t.Logf, Versioned: s%2 == 1,
		Load: Load{Registers: 4, Readers: 1, Keys: 3, Writers: 2, Listers: 1, Objects: 2, Items: 2, Think: 30 * time.Millisecond},
		Script: func(ctx context.Context, n *nemesis.Nemesis) error {
			for _, x := range []struct {
				copies int
				abort  bool
			}{{3, true}, {3, false}, {2, false}, {1, false}} {
				if err := change(ctx, n, x.copies, x.abort); err != nil {
					return err
				}
			}
			return nil
		},
	}

	ctx := harness.Context(t)
	rep, err := r.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}

	t.Logf("%s", rep.Text)
	if !rep.OK() || rep.Trouble != nil {
		t.Errorf("seed %d: the cluster broke its promise: %v", s, rep.Trouble)
	}
}
