package layout

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
)

// changeWithWitnesses returns the joint ring that leads to two replicas and a witness per partition.
func changeWithWitnesses(t *testing.T, from *Ring, nodes []Node) *Ring {
	t.Helper()
	in := Input{Bits: DefaultBits, ReplicationFactor: 2, Nodes: nodes, Previous: from}
	a, err := Compute(in)
	if err != nil {
		t.Fatal(err)
	}
	check(t, in, a)
	if from == nil {
		from = ringOf(in, a)
	}
	return from.Begin(a.WithPartitionWitnesses(nodes))
}

func TestPartitionWitnessProperties(t *testing.T) {
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 2))
		var nodes []Node
		zones, zoneOf := 1+rng.IntN(3), map[object.NodeID]string{}
		for i := range 3 + rng.IntN(8) {
			nodes = append(nodes, nodeN(i, fmt.Sprint(i%zones), (1+rng.Int64N(16))<<40))
			zoneOf[nodes[i].ID] = nodes[i].Zone
		}

		joint := changeWithWitnesses(t, nil, nodes)
		ring := joint.End(false)
		if joint.Copies() != 2 || ring.Copies() != 2 || joint.End(true).Witnessed() {
			t.Fatalf("seed %d: a witness counts as a replica, or survives an abort", seed)
		}

		split := ring.Split(DefaultBits + 1)
		for p := range Partition(ring.Partitions()) {
			set, witness := ring.Sets(p)[0], ring.WitnessOf(p)
			spanned := map[string]bool{zoneOf[set[0]]: true, zoneOf[set[1]]: true, zoneOf[witness]: true}
			if len(set) != 3 || set[:2].Has(witness) || len(spanned) != zones {
				t.Fatalf("seed %d: partition %d has the members %v in %d of %d zones", seed, p, set, len(spanned), zones)
			}
			if ring.StandsBy(p, set[0]) || !joint.StandsBy(p, witness) || !split.StandsBy(2*p+1, witness) {
				t.Fatalf("seed %d: the wrong node stands by for partition %d", seed, p)
			}
		}

		if moves := changeWithWitnesses(t, ring, nodes).Moves(); moves > 0 {
			t.Fatalf("seed %d: the same nodes change %d partitions", seed, moves)
		}
	}
}

func TestPartitionWitnessesAreEvenAndStable(t *testing.T) {
	var nodes []Node
	for i := range 5 {
		nodes = append(nodes, nodeN(i, "box", 1<<40))
	}

	joint := changeWithWitnesses(t, changeWithWitnesses(t, nil, nodes[:4]).End(false), nodes)
	added, load := nodes[4].ID, map[object.NodeID]int{}
	for p := range Partition(joint.Partitions()) {
		load[joint.FinalWitnessOf(p)]++
		if joint.Changes(p) && !joint.Sets(p)[1].Has(added) {
			t.Errorf("partition %d changes without the added disk: %v", p, joint.Sets(p))
		}
	}

	for _, n := range nodes {
		if mean := joint.Partitions() / len(nodes); load[n.ID] < mean*2/3 || load[n.ID] > mean*4/3 {
			t.Errorf("a disk is the witness of %d partitions, and the mean is %d", load[n.ID], mean)
		}
	}
}
