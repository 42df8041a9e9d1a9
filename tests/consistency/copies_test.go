package consistency

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/require"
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

// TestReplicationFactorChangeIsTransparent changes a healthy cluster's replication factor from 1 to 2 and back. No
// request may fail.
func TestReplicationFactorChangeIsTransparent(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 2, Blocks: 2, Gateways: 2, Bin: bin(t), Env: bornWith(1)})
	if err != nil {
		t.Fatal(err)
	}

	var clients []*s3.Client
	for _, m := range c.Members() {
		if m.Service == fleet.Gateway {
			clients = append(clients, harness.SDK(m.API, func(o *s3.Options) { o.RetryMaxAttempts = 1 }))
		}
	}

	stop := useData(t, ctx, "during", clients)
	defer stop()

	for _, copies := range []int{2, 1} {
		err := c.Layouts().Copies(ctx, copies)
		if err == nil {
			err = c.Layouts().Apply(ctx, []fleet.Role{})
		}
		if err == nil {
			err = c.Layouts().AwaitStable(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestTwoReplicasSurviveOneLoss permanently loses one of two machines, so that no quorum remains. The
// surviving machine continues alone, and a third machine then replaces the lost machine.
func TestTwoReplicasSurviveOneLoss(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 2, Blocks: 2, Gateways: 1, Bin: bin(t), Env: bornWith(2)})
	if err != nil {
		t.Fatal(err)
	}

	d := &driven{fenceRun: fenceRun{t, c, ctx}}
	objects := put(ctx, d.client("gateway-1").Patient(), 60, d.object)
	if len(objects) < 60 {
		t.Fatalf("only %d objects were written", len(objects))
	}

	var leave []fleet.Role
	for _, name := range []string{"meta-2", "blocks-2"} {
		id, err := d.member(name).NodeID()
		require.NoError(d.t, err)
		leave = append(leave, fleet.Role{ID: id, Remove: true})
		require.NoError(d.t, c.Remove(name))
	}

	require.NoError(d.t, c.Layouts().Copies(ctx, 1))
	require.NoError(d.t, c.Layouts().Apply(ctx, leave))
	require.Until(d.t, "the cluster sees both nodes as down", func() bool {
		require.NoError(d.t, c.Layouts().Skip(ctx))
		l := require.Value(c.Layouts().Get(ctx))(d.t)
		return len(l.Skipped()) == 2 || !l.Changing()
	}, require.During(ctx))

	require.NoError(d.t, c.Layouts().AwaitStable(ctx))
	check := func(when string) {
		t.Helper()
		for _, i := range objects {
			if err := d.client("gateway-1").ReadBack(ctx, d.object(i)); err != nil {
				t.Errorf("%s: %v", when, err)
			}
		}
	}

	check("alone")
	var join []fleet.Role
	for _, service := range []string{fleet.Meta, fleet.Blocks} {
		name := service + "-3"
		require.NoError(d.t, c.Add(name, service, zoneName(2)))
		require.NoError(d.t, c.AwaitHealthy(ctx, name))
		id, err := d.member(name).NodeID()
		require.NoError(d.t, err)
		join = append(join, fleet.Role{ID: id, Zone: zoneName(2), Capacity: fleet.Capacity})
	}

	require.NoError(d.t, c.Layouts().Copies(ctx, 2))
	require.NoError(d.t, c.Layouts().Apply(ctx, join))
	require.NoError(d.t, c.Layouts().AwaitStable(ctx))
	check("with another one")
}
