package consistency

import (
	"context"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/plan"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestAWitnessUnderFaults injects the usual faults while one of three block nodes is a witness,
// which stores blocks only while a full replica lacks them. The clients' history must stay
// consistent, and the witness must be able to become a full replica again.
func TestAWitnessUnderFaults(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := seed(t)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 3, Hosts: true, Bin: bin(t)})
	if err != nil {
		t.Fatal(err)
	}

	members := c.Members()
	third := members[slices.IndexFunc(members, func(m fleet.Member) bool { return m.Name == "blocks-3" })]
	id, err := third.NodeID()
	if err != nil {
		t.Fatal(err)
	}

	become := func(ctx context.Context, witness bool, copies int) error {
		err := c.Layouts().Copies(ctx, copies)
		if err == nil {
			err = c.Layouts().Apply(ctx, []fleet.Role{{ID: id, Zone: third.Zone, Capacity: fleet.Capacity, Witness: &witness}})
		}
		if err != nil {
			return err
		}
		return c.Layouts().AwaitStable(ctx)
	}

	faults := harness.Length(t, 2*shortRun)
	ctx, cancel := context.WithTimeout(t.Context(), faults+6*time.Minute)
	defer cancel()

	r := Run{Cluster: c, Plan: plan.New(s, faults, nemesis.Kinds(c, false)), Load: Usual, Evidence: evidence(t, s), Say: t.Logf, Versioned: s%2 == 1}
	if err := become(ctx, true, 2); err != nil {
		t.Fatal(err)
	}

	rep, err := r.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}

	t.Logf("%s", rep.Text)
	if !rep.OK() || rep.Trouble != nil {
		t.Errorf("seed %d: the cluster broke its promise: %v", s, rep.Trouble)
	}
	if err := become(ctx, false, 3); err != nil {
		t.Error(err)
	}
}
