package joined

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// mostMachines keeps the cluster small enough for a test machine.
const mostMachines = 4

// owner simulates an operator who causes random changes and faults, and follows Hangar's advice
// literally.
type owner struct {
	*store
	rng       *rand.Rand
	snapshots map[*machine]machineSnapshot
}

// machineSnapshot is a copy of a data directory.
type machineSnapshot struct {
	path    string
	members []*machine // of the cluster at that time
}

// failedSeeds have each found a fault.
var failedSeeds = []uint64{
	10383438054409843366, // restores a snapshot that knows no current machine
	15312736506272830492, // restores the only control host, which may be ready before it detects that
}

// TestOwnerFollowsAdvice checks after each random step that the store serves every acknowledged
// write and no deleted object. HANGAR_SEED repeats a run.
func TestOwnerFollowsAdvice(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	seeds := append([]uint64{rand.Uint64()}, failedSeeds...)
	if text := os.Getenv("HANGAR_SEED"); text != "" {
		seeds = []uint64{require.Value(strconv.ParseUint(text, 10, 64))(t)}
	}

	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playOwner(t, seed)
		})
	}
}

func playOwner(t *testing.T, seed uint64) {
	const steps = 12
	t.Logf("HANGAR_SEED=%d", seed)
	o := &owner{store: newStore(t, "attic", "parents"), rng: rand.New(rand.NewPCG(seed, 0)), snapshots: map[*machine]machineSnapshot{}}
	actions := []struct {
		name string
		do   func(*machine) (possible bool)
	}{
		{"join", o.addMachine}, {"remove", o.remove}, {"change the replication factor", o.changeCopies}, {"lose", o.lose},
		{"wipe", o.wipe}, {"power cut", o.powerCut}, {"close the port", o.closePort}, {"old snapshot", o.restoreSnapshot},
		{"clone", func(m *machine) bool { o.clone(m); return true }},
	}

	for step := 1; step <= steps; {
		action, m := actions[o.rng.IntN(len(actions))], o.any()
		if len(o.machines) == 1 { // a single machine allows few other actions
			action = actions[0]
		}
		t.Logf("step %d, with %d machines: %s (%s), if possible", step, len(o.machines), action.name, m.name)
		if !action.do(m) {
			continue
		}
		o.followAdvice()
		o.write(o.any())
		o.verify(fmt.Sprintf("step %d: %s", step, action.name))
		step++
	}
}

func (o *owner) any() *machine { return o.machines[o.rng.IntN(len(o.machines))] }

func (o *owner) other(than *machine) *machine {
	return o.machines[slices.IndexFunc(o.machines, func(m *machine) bool { return m != than })]
}

func (o *owner) copies() int {
	var l adminv2.ClusterLayout
	require.NoError(o.t, o.machines[0].decode(&l, "layout", "show"))
	return l.Parameters.Copies
}

// othersOpen reports whether a machine other than m can be reached.
func (o *owner) othersOpen(m *machine) bool {
	return slices.ContainsFunc(o.machines, func(x *machine) bool { return x != m && !slices.Contains(x.Env, closedPort) })
}

// expendable reports whether the cluster has enough replicas and reachable machines to survive the
// loss of m's disk.
func (o *owner) expendable(m *machine) bool { return o.copies() > 1 && o.othersOpen(m) }

func (o *owner) addMachine(*machine) bool {
	if len(o.machines) >= mostMachines {
		return false
	}
	o.join(fmt.Sprint("machine", o.hosts))
	return true
}

func (o *owner) changeCopies(*machine) bool {
	copies := 1 + o.rng.IntN(min(len(o.machines), 3))
	if copies == o.copies() {
		return false
	}
	o.setCopies(copies)
	return true
}

func (o *owner) remove(m *machine) bool {
	if !o.othersOpen(m) {
		return false
	}

	at := o.other(m)
	out, err := at.TryHangar("machine", "remove", m.name, "--yes")
	if err != nil && strings.Contains(out, "hangar layout config --copies") {
		at.Hangar("layout", "config", "--copies", strconv.Itoa(len(o.machines)-1))
		out, err = at.TryHangar("machine", "remove", m.name, "--yes")
	}
	if err != nil || !strings.Contains(out, "may be switched off and erased") {
		o.t.Fatalf("hangar machine remove %s: %v\n%s", m.name, err, out)
	}

	m.powerOff()
	o.forget(m)
	return true
}

func (o *owner) lose(m *machine) bool {
	if !o.expendable(m) {
		return false
	}
	m.powerOff()
	o.forget(m)
	return true
}

// wipe reinstalls a machine and rejoins it under its old name. If the loss of the machine stops the
// cluster, wipe first follows Hangar's advice.
func (o *owner) wipe(m *machine) bool {
	serves := o.copies() >= 3
	if !o.lose(m) {
		return false
	}
	if !serves {
		o.followAdvice()
	}
	o.join(m.name)
	return true
}

// powerCut powers a machine off and on. While the machine is off, a snapshot is taken for a later
// step.
func (o *owner) powerCut(m *machine) bool {
	m.powerOff()
	o.snapshots[m] = machineSnapshot{m.snapshot(), slices.Clone(o.machines)}
	m.start()
	return true
}

func (o *owner) closePort(m *machine) bool {
	if slices.Contains(m.Env, closedPort) || !o.othersOpen(m) {
		return false
	}
	m.Stop()
	m.Env = append(m.Env, closedPort)
	m.start()
	return true
}

func (o *owner) restoreSnapshot(m *machine) bool {
	if !o.expendable(m) {
		return false
	}
	if o.snapshots[m].path == "" {
		o.powerCut(m)
		o.write(m)
		o.awaitHealthy()
	}

	m.powerOff()
	m.restore(o.snapshots[m].path, ".")
	m.launch("server")

	// A copy that knows no current machine trusts none, and waits. The others recover as if it were lost.
	if !slices.ContainsFunc(o.snapshots[m].members, func(x *machine) bool { return x != m && slices.Contains(o.machines, x) }) {
		o.forget(m)
		o.followAdvice()
		if m.Process.Ready() || m.Process.Exited() {
			o.t.Fatalf("the copy of %s does not wait:\n%s", m.name, m.Output())
		}
		m.powerOff()
		return true
	}

	if m.outcome() && o.keepsRunning(m) {
		return true
	}

	o.forget(m)
	if !o.typeAdvice(m.Output()) {
		o.t.Fatalf("%s has ended without advice:\n%s", m.name, m.Output())
	}
	return true
}

// keepsRunning waits until a restored machine serves a listing or exits, and reports whether it serves.
// A machine that starts without peers is ready at once, and detects its rollback when they connect. It
// exits only if quorums need it, and then a listing makes it compare age counters with its peers.
func (o *owner) keepsRunning(m *machine) bool {
	o.t.Helper()
	require.Eventually(o.t, m.name+" serves a listing or exits", func() error {
		if m.Process.Exited() {
			o.t.Logf("  %s was ready, and has exited", m.name)
			return nil
		}
		if err := o.followNextAdvice(); err != nil {
			return err
		}

		ctx, cancel := context.WithTimeout(o.t.Context(), attemptTimeout)
		defer cancel()
		_, err := m.client().ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket)})
		return err
	}, require.Within(timeout))
	return !m.Process.Exited()
}

var (
	command     = regexp.MustCompile(`run[a-z ]*: hangar ([a-z0-9 -]+)`)
	forwardPort = regexp.MustCompile(`(\w+) reach each other only through \w+, .* Forward TCP port 3901`)
)

// followAdvice follows the advice of hangar status until no advice is left.
func (o *owner) followAdvice() {
	o.t.Helper()
	require.Eventually(o.t, "the store serves, and hangar status has no advice", o.followNextAdvice, require.Within(timeout))
	o.awaitHealthy()
}

// followNextAdvice follows the first advice of hangar status. It returns nil if the store serves and
// has no advice, or if the status has no overview.
func (o *owner) followNextAdvice() error {
	o.t.Helper()
	status, err := o.machines[0].status()
	if err != nil || status.Overview == nil {
		return err
	}

	v := status.Overview
	offline := slices.DeleteFunc(slices.Clone(v.Machines), func(m adminv2.Machine) bool { return m.Up })
	lost := len(v.Machines) - len(o.machines) // the operator knows which machines are gone permanently
	if len(offline) == lost && len(v.Advice) > 0 {
		o.typeAdvice(v.Advice[0])
	}
	if !v.Serves || v.Pending != "" || len(v.Advice) > 0 || lost > 0 {
		return errors.New(v.Summary + " " + v.Pending + " " + strings.Join(v.Advice, " "))
	}
	return nil
}

// typeAdvice runs the commands that the given output advises, and reports whether the output had
// any advice.
func (o *owner) typeAdvice(text string) bool {
	o.t.Helper()
	if found := forwardPort.FindStringSubmatch(text); found != nil {
		m := o.machines[slices.IndexFunc(o.machines, func(m *machine) bool { return m.name == found[1] })]
		if slices.Contains(m.Env, closedPort) {
			o.t.Logf("  the port of %s is forwarded", m.name)
			m.Stop()
			m.Env = slices.DeleteFunc(m.Env, func(setting string) bool { return setting == closedPort })
			m.start()
		}
		return true
	}

	found := command.FindStringSubmatch(text)
	if found == nil {
		return false
	}

	o.t.Logf("  hangar %s", found[1])
	if found[1] == "invite" {
		return o.addMachine(nil)
	}
	out, err := o.machines[0].TryHangar(append(strings.Fields(found[1]), "--yes")...)
	if err != nil && !strings.Contains(out, needsReplacement) { // the status then advises an invitation
		o.t.Fatalf("hangar %s: %v\n%s", found[1], err, out)
	}
	return true
}
