package recovery

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/simcli"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// fixedSeeds are played unless HANGAR_TEST_SEEDS names others.
var fixedSeeds = []uint64{
	4,    // keys change before the loss and after it is accepted, and a machine returns
	14,   // a power cut without a quorum, and a merge whose plan changes before it is confirmed
	104,  // a power cut just after a machine was rolled back
	2233, // a power cut just after a returned node has moved its directory aside
	2291, // --accept-loss --yes dropped the conflicts of a machine that had just returned
	2504, // re-encryption after an accepted loss turns a missed deletion into a conflict
	3543, // objects that are lost for good keep the re-encryption from finishing
}

// step is an action of the clients or the operator, or a fault that destroys no data.
type step string

const (
	writeAndDelete step = "write and delete"
	wait           step = "wait" // long enough for the blocks of deleted versions to be collected
	changeKeys     step = "change the encryption keys"
	cutPower       step = "cut the power" // of all hosts, which then start again
	rebuild        step = "run hangar recover"
	interrupt      step = "kill the admin process during hangar recover"
	acceptLoss     step = "accept the loss"
	freeSpace      step = "free the held space"
	returnMachine  step = "attach a machine"
)

// disaster is the plan of a seed. The first two machines fail together, which is the majority of some or
// all partitions.
type disaster struct {
	machines int
	encrypts bool
	// The survivor is offline during the missed steps. They follow the steps before the faults.
	before, missed []step
	faults         [2]fault
	// late means that a stale machine stays offline until the operator attaches it.
	late  bool
	after []step
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func drawDisaster(seed uint64) disaster {
	r := rand.New(rand.NewPCG(seed, 1))
	d := disaster{machines: pick(r, 3, 3, 3, 4, 5), encrypts: r.IntN(3) > 0}
	draw := func(count int, from ...step) (steps []step) {
		if d.encrypts {
			from = append(from, changeKeys)
		}
		for range count {
			steps = append(steps, pick(r, from...))
		}
		return steps
	}

	d.before = draw(r.IntN(3), writeAndDelete, wait)
	d.missed = draw(r.IntN(4), writeAndDelete, writeAndDelete, wait)
	d.faults = [2]fault{pick(r, returns, returns, returns, wiped), pick(r, returns, returns, dead, wiped, stale)}
	d.after = append(draw(r.IntN(2), cutPower, interrupt), rebuild)
	d.after = append(d.after, draw(r.IntN(5), writeAndDelete, writeAndDelete, wait, cutPower, interrupt, acceptLoss, freeSpace, returnMachine)...)
	d.late = r.IntN(2) == 0
	return d
}

// TestSeeds loses a majority while clients delete, objects are re-encrypted and keys change. The operator
// recovers, and attaches the former machines at any time.
func TestSeeds(t *testing.T) {
	for _, seed := range simcluster.Seeds(t, fixedSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Logf("to play this plan again: HANGAR_TEST_SEEDS=%d-%[1]d go test ./tests/simulation/recovery -run TestSeeds -count=10", seed)
			d := drawDisaster(seed)
			playSeed(t, seed, d.machines, d.play)
		})
	}
}

func (d disaster) play(s *story) {
	s.c.Logf("the plan is %+v", d)
	if d.faults[1] == stale {
		time.Sleep(detectableAge)
	}
	if d.encrypts {
		s.encrypt()
	}
	s.take(d.before)

	survivor := s.machines[d.machines-1]
	if len(d.missed) > 0 {
		s.powerOff(survivor)
		s.take(d.missed)
	}

	if d.encrypts {
		s.encryption.LogProgress()
	}
	for i, f := range d.faults {
		s.inflict(f, s.machines[i])
	}
	for i, f := range d.faults {
		if f == stale && d.late {
			s.machines[i].returns = true
		} else {
			s.machines[i].resume(f)
		}
	}
	survivor.launch()
	time.Sleep(reactionTime)
	s.take(d.after)
}

// A power cut makes the admin process forget the ages that it has not stored. The rolled-back machine must
// not pass for a witness of the writes that the survivor has missed.
func TestRolledBackMachineDoesNotEndALoss(t *testing.T) {
	for _, late := range []bool{false, true} {
		t.Run(fmt.Sprint("late=", late), func(t *testing.T) {
			play(t, 3, disaster{
				machines: 3, missed: []step{writeAndDelete}, faults: [2]fault{dead, stale}, late: late, after: []step{cutPower, rebuild},
			}.play)
		})
	}
}

// take leaves up to two seconds between the steps, so that they meet background work in any phase.
func (s *story) take(steps []step) {
	for _, next := range steps {
		time.Sleep(s.upTo(2 * time.Second))
		s.c.Logf("STEP: %s", next)
		switch next {
		case writeAndDelete:
			s.writeBatch()
		case wait:
			time.Sleep(40 * time.Second)
		case changeKeys:
			s.encryption.ChangeKeys()
		case cutPower:
			s.cutPower()
		case rebuild:
			s.runRecover()
		case interrupt:
			s.interruptAfter(s.upTo(2 * time.Second))
		case acceptLoss:
			s.acceptLossUnread()
		case freeSpace:
			s.runRecover("--free-space")
		case returnMachine:
			s.attachMachine()
			time.Sleep(reactionTime)
		}
	}
}

func (s *story) upTo(limit time.Duration) time.Duration {
	return time.Duration(s.random.Int64N(int64(limit)))
}

// cutPower restarts all hosts that run.
func (s *story) cutPower() {
	var offline []*simcluster.Node
	for _, m := range s.machines {
		if m.offline {
			offline = append(offline, m.nodes()...)
		}
	}

	running := s.c.Others(offline...)
	s.c.Crash(running...)
	for _, n := range running {
		n.Launch()
	}
	s.c.Admins[0].Start()
	s.c.Gateways[0].Start()
	time.Sleep(reactionTime)
}

// interruptAfter kills the admin process during hangar recover, unless the command has ended by then.
func (s *story) interruptAfter(delay time.Duration) {
	admin := s.c.Admins[0]
	command := s.startRecover()
	time.Sleep(delay)
	admin.Kill()
	admin.Start()
	s.await(command)
}

// encrypt starts the re-encryption. It replaces the blocks, and with more machines than replicas the new
// ones are elsewhere.
func (s *story) encrypt() {
	s.encryption = s.c.Encrypt()
	if len(s.machines) == replicationFactor {
		return
	}

	for _, r := range s.records {
		for _, w := range r.writes {
			if w.hasBlocks() {
				w.blocks = nil
			}
		}
	}
}

// finishEncryption expects the re-encryption to end by itself, and the retired root key to be needless.
func (s *story) finishEncryption() {
	s.encryption.Throttle(0)
	if s.lossAccepted && s.hasLostObjects() {
		return // their plaintext cannot be encrypted until the operator restores or deletes them
	}
	require.Eventually(s.t, "all data is encrypted", s.encryption.CheckFinished, require.Within(5*time.Minute), require.Every(reactionTime))
	s.encryption.DropRetiredKey()
}

func (s *story) hasLostObjects() bool {
	output, exitCode := simcli.Run(s.c, "object", "lost", "--json")
	if exitCode != 0 {
		s.t.Fatalf("hangar object lost: exit code %d", exitCode)
	}
	var lost adminv2.LostObjects
	require.NoError(s.t, json.NewDecoder(strings.NewReader(output)).Decode(&lost))
	return len(lost.Objects) > 0
}
