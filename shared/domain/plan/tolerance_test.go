package plan

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// These tests compare layout.Margin and Tolerated with a model that tries every combination of failures
// against every quorum. A set of nodes or zones is a bit mask.
const (
	modelNodes      = 7
	modelPartitions = 3
	allNodes        = 1<<modelNodes - 1
)

type modelSet struct{ members, witness uint }

// quorums lists the subsets that outnumber the remaining members.
func (s modelSet) quorums() (all []uint) {
	for q := s.members; q != 0; q = (q - 1) & s.members {
		if bits.OnesCount(q) > bits.OnesCount(s.members&^q) {
			all = append(all, q)
		}
	}
	return all
}

// A guarantee reports whether a replica set provides it while some nodes are down.
type guarantee func(s modelSet, down uint) bool

func serves(s modelSet, down uint) bool {
	for _, q := range s.quorums() {
		if q&down == 0 {
			return true
		}
	}
	return false
}

func keepsWrites(s modelSet, down uint) bool {
	for _, acknowledgedBy := range s.quorums() {
		if acknowledgedBy&^down == 0 {
			return false
		}
	}
	return true
}

func keepsCopy(s modelSet, down uint) bool { return s.members&^s.witness&^down != 0 }

func isWhole(s modelSet, down uint) bool { return s.members&down == 0 }

// enumerate returns the largest number of failures that never ends a guarantee, or -1 if it has ended.
// downAfter maps the failures to the nodes that are then down.
func enumerate(holds guarantee, downAfter func(failed uint) uint, sets ...modelSet) int {
	most := modelNodes
	for failed := range uint(allNodes + 1) {
		for _, s := range sets {
			if n := bits.OnesCount(failed); n <= most && !holds(s, downAfter(failed)) {
				most = n - 1
			}
		}
	}
	return most
}

// randomAssignment has one to six full replicas, and no witness, a dedicated one, or one per partition.
func randomAssignment(r *rand.Rand) (a layout.Assignment, sets []modelSet) {
	for n := range modelNodes {
		a.Nodes = append(a.Nodes, idOf(n))
	}
	dedicated := -1
	switch r.IntN(3) {
	case 1:
		dedicated = r.IntN(modelNodes)
		a.Witness = idOf(dedicated)
	case 2:
		a.LastIsWitness = true
	}

	factor := 1 + r.IntN(modelNodes-1)
	for range modelPartitions {
		witness := dedicated
		if a.LastIsWitness {
			witness = r.IntN(modelNodes)
		}

		var set modelSet
		var members []uint16
		for _, n := range r.Perm(modelNodes) {
			if n != witness && len(members) < factor {
				members = append(members, uint16(n))
				set.members |= 1 << n
			}
		}
		if witness >= 0 {
			members = append(members, uint16(witness))
			set.witness = 1 << witness
			set.members |= set.witness
		}
		a.Assign = append(a.Assign, members)
		sets = append(sets, set)
	}
	return a, sets
}

// randomRing returns a ring, which is joint half of the time, and its sets before and after the change.
func randomRing(r *rand.Rand) (ring *layout.Ring, current, final []modelSet) {
	a, current := randomAssignment(r)
	ring = &layout.Ring{Epoch: 1, Nodes: a.Nodes, Assign: a.Assign, Witness: a.Witness, LastIsWitness: a.LastIsWitness}
	if r.IntN(2) == 0 {
		return ring, current, current
	}
	next, final := randomAssignment(r)
	return ring.Begin(next), current, final
}

func TestMarginMatchesEnumeration(t *testing.T) {
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		ring, current, final := randomRing(r)
		var down uint
		var downIDs []object.NodeID
		for _, n := range r.Perm(modelNodes)[:r.IntN(modelNodes)] {
			down |= 1 << n
			downIDs = append(downIDs, idOf(n))
		}

		downAfter := func(failed uint) uint { return down | failed }
		check := func(name string, got layout.Margin, holders []modelSet, targets ...modelSet) {
			voters := slices.Concat(holders, targets)
			want := layout.Margin{
				Quorum: enumerate(serves, downAfter, voters...),
				Writes: enumerate(keepsWrites, downAfter, holders...),
				Copies: enumerate(keepsCopy, downAfter, holders...),
				AllUp:  enumerate(isWhole, downAfter, voters...) >= 0,
			}
			got.Quorum = max(got.Quorum, -1)
			got.Writes = max(got.Writes, -1)
			if got != want {
				t.Fatalf("seed %d: %s: got %+v, want %+v", seed, name, got, want)
			}
		}

		up := layout.AllUpExcept(downIDs...)
		check("MarginOf", layout.MarginOf(up, ring), current, final...)
		for p := range layout.Partition(modelPartitions) {
			check("PartitionMargin", ring.PartitionMargin(p, up), current[p:p+1], final[p])
			check("FinalMargin", ring.FinalMargin(p, up), final[p:p+1])
		}
	}
}

func TestToleratedMatchesEnumeration(t *testing.T) {
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		ring, current, final := randomRing(r)
		zones := map[object.NodeID]string{}
		nodesOfZone := make([]uint, 1+r.IntN(modelNodes))
		for n := range modelNodes {
			zone := r.IntN(len(nodesOfZone))
			zones[idOf(n)] = fmt.Sprint(zone)
			nodesOfZone[zone] |= 1 << n
		}

		byNode := func(failed uint) uint { return failed }
		byZone := func(failed uint) (down uint) {
			for zone, members := range nodesOfZone {
				if failed&(1<<zone) != 0 {
					down |= members
				}
			}
			return down
		}

		voters := slices.Concat(current, final)
		wantAway := Tolerance{enumerate(serves, byNode, voters...), enumerate(serves, byZone, voters...)}
		wantLost := Tolerance{enumerate(keepsCopy, byNode, current...), enumerate(keepsCopy, byZone, current...)}
		if away, lost := Tolerated(ring, zones); away != wantAway || lost != wantLost {
			t.Fatalf("seed %d: got %+v offline and %+v lost, want %+v and %+v", seed, away, lost, wantAway, wantLost)
		}
	}
}
