package recovery

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// repairLatency slows a repair down, so that the second fault meets it in any of its phases.
const repairLatency = 100 * time.Millisecond

// detectableAge is the age from which the rollback to a snapshot is noticed: see docs/known-gaps.md.
const detectableAge = 22 * time.Second

// pair is two faults of different machines in a cluster.
type pair struct {
	machines      int
	first, second fault
}

func allPairs() (all []pair) {
	for machines := 3; machines <= 5; machines++ {
		for _, first := range faults {
			for _, second := range faults {
				all = append(all, pair{machines, first, second})
			}
		}
	}
	return all
}

func playPairs(t *testing.T, pairs []pair, plot func(pair, *story)) {
	for _, p := range pairs {
		t.Run(fmt.Sprintf("%d-%s-%s", p.machines, p.first, p.second), func(t *testing.T) {
			play(t, p.machines, func(s *story) {
				if p.first == stale || p.second == stale {
					time.Sleep(detectableAge)
				}
				plot(p, s)
			})
		})
	}
}

func TestSecondFaultDuringRepair(t *testing.T) {
	pairs := []pair{{3, dead, corrupt}, {4, wiped, full}}
	if harness.IsLong() {
		pairs = allPairs()
	}

	playPairs(t, pairs, pair.strikeDuringRepair)
}

func (p pair) strikeDuringRepair(s *story) {
	first, second := s.machines[0], s.machines[1]
	s.inflict(p.first, first)
	s.writeBatch()

	speedUp := s.c.Net.Inject(simnet.Fault{From: simcluster.IPs(second.nodes()...), To: simcluster.IPs(s.c.Nodes()...), Delay: repairLatency})
	command := s.beginRepair(p.first, first)
	s.inflict(p.second, second)
	speedUp()
	second.resume(p.second)
	if command != nil {
		s.await(command)
		s.checkMembers()
	}
}

// beginRepair returns while the repair of a fault is under way. The command is nil if none is needed.
func (s *story) beginRepair(f fault, m *machine) (command <-chan result) {
	s.noteMembers()
	m.resume(f)
	switch f {
	case full: // the operator has yet to free space
		return nil
	case corrupt: // the node repairs itself, from its start on
		m.meta.Start()
		return nil
	case stale: // the node asks for a layout change itself
	default:
		if len(s.machines) == replicationFactor {
			s.replaceMachines()
		}
		time.Sleep(reactionTime)
		command = s.startRecover()
	}

	changing := func() bool { return s.layout().Change != nil }
	require.Until(s.t, "the repair begins", changing, require.Every(repairLatency), require.Within(time.Minute))
	time.Sleep(time.Duration(s.random.Int64N(int64(4 * repairLatency))))
	if !changing() {
		s.t.Fatal("the repair has ended before the second fault")
	}
	return command
}

// Here the faults strike together, and hit the only copies of a batch.
func TestTwoFaultsWhileSurvivorIsBehind(t *testing.T) {
	pairs := []pair{{3, returns, returns}}
	if harness.IsLong() {
		pairs = slices.DeleteFunc(allPairs(), func(p pair) bool { return slices.Index(faults, p.first) > slices.Index(faults, p.second) })
	}

	playPairs(t, pairs, func(p pair, s *story) {
		survivor := s.writeWithoutSurvivor()
		s.inflict(p.first, s.machines[0])
		s.inflict(p.second, s.machines[1])
		s.machines[0].resume(p.first)
		s.machines[1].resume(p.second)
		survivor.launch()
	})
}
