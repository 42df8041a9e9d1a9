package drills

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/runtime/child"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// machines is a cluster of three machines that the test restores from snapshots.
type machines struct {
	*fleet.Fleet
	*facts
	t         *testing.T
	snapshots string
}

// TestMachinesRestoredToDifferentTimes restores a machine from an old snapshot after the other machines
// have collected the tombstones of deleted objects. In the first scenario all machines restart, and
// the restored machine, which also runs NATS and the admin process, starts first. HANGAR_LONG adds
// two scenarios: one machine is restored while the others run, and two machines are restored to
// different times.
func TestMachinesRestoredToDifferentTimes(t *testing.T) {
	t.Parallel()
	f, err := consistency.Start(t, consistency.Shape{
		Meta: 3, Blocks: 3, Gateways: 1, Bin: filepath.Dir(harness.Bin(t, "hangar")),
		Env: map[string][]string{"meta": {"HANGAR_META_TOMBSTONE_GRACE=1s", "HANGAR_META_REPAIR_INTERVAL=1s"}},
	})
	require.NoError(t, err)
	m := &machines{t: t, Fleet: f, snapshots: t.TempDir()}
	m.facts = &facts{t: t, s3: func() string { return m.member("gateway-1").API }, admin: func() string { return m.member("admin-1").API }}

	first := []string{"nats-1", "admin-1", "meta-1", "blocks-1"}
	m.fill("all")
	m.snapshot(first...)
	m.removeForGood("all")
	m.awaitHeard("meta-1", "meta-2", "meta-3")
	for _, x := range f.Members() {
		require.NoError(t, f.Kill(x.Name))
	}
	m.restore(first...)
	for _, x := range f.Members() { // NATS first, then admin, metadata, blocks and gateways
		require.NoError(t, errors.Join(f.Start(x.Name), f.AwaitHealthy(t.Context(), x.Name)))
	}
	m.settle("all machines are restored", "meta-1")
	if harness.IsLong() {
		m.oneMachine()
		m.twoMachines()
	}
}

// oneMachine restores one machine while the others keep running.
func (m *machines) oneMachine() {
	m.fill("one")
	m.snapshot("meta-2", "blocks-2")
	m.removeForGood("one")
	m.awaitHeard("meta-2", "meta-1", "meta-3")
	m.restore("meta-2", "blocks-2")
	require.NoError(m.t, errors.Join(m.Start("meta-2"), m.Start("blocks-2")))
	m.settle("one machine is restored", "meta-2")
}

// twoMachines restores two machines to different times. Neither machine serves until the operator
// accepts the metadata of the newer machine. The older machine is then refilled.
func (m *machines) twoMachines() {
	m.fill("two")
	m.snapshot("meta-1")
	m.removeForGood("two")
	m.awaitHeard("meta-1", "meta-2", "meta-3")
	m.snapshot("meta-2")
	m.awaitHeard("meta-2", "meta-3")
	old := []string{"meta-1", "meta-2"}
	m.restore(old...)
	for _, name := range old {
		require.NoError(m.t, m.Start(name))
	}

	require.Eventually(m.t, "the outdated nodes refuse to serve", func() error {
		if logs := m.Logs(); strings.Count(logs, "this node refuses to serve its outdated rows") < len(old) {
			return errors.New("not every old node says that it does not serve:\n" + logs)
		}
		return nil
	})

	for _, name := range old {
		require.NoError(m.t, m.Kill(name))
	}
	require.NoError(m.t, os.WriteFile(filepath.Join(m.member("meta-2").Dir, "rows", "age"), []byte("restored\n"), 0o600))
	for _, name := range []string{"meta-2", "meta-1"} {
		require.NoError(m.t, m.Start(name))
	}
	m.settle("the operator has chosen", "meta-1")
}

func (m *machines) member(name string) fleet.Member {
	for _, x := range m.Members() {
		if x.Name == name {
			return x
		}
	}
	m.t.Fatalf("there is no %s", name)
	return fleet.Member{}
}

// fill stores 14 objects of different sizes.
func (m *machines) fill(prefix string) {
	m.t.Helper()
	for i := range 14 {
		m.put(fmt.Sprintf("%s-%d", prefix, i), strings.Repeat("x", 5000*i))
	}
}

// snapshot pauses the named processes and copies their data directories.
func (m *machines) snapshot(names ...string) {
	m.t.Helper()
	for _, name := range names {
		require.NoError(m.t, m.Signal(name, child.Pause))
	}
	for _, name := range names {
		CopyFolder(m.t, m.member(name).Dir, filepath.Join(m.snapshots, name))
		require.NoError(m.t, m.Signal(name, child.Resume))
	}
}

// removeForGood deletes ten objects, overwrites one more object, and waits until the tombstones
// have been collected.
func (m *machines) removeForGood(prefix string) {
	m.t.Helper()
	before := m.forgotten()
	for i := range 10 {
		m.remove(fmt.Sprintf("%s-%d", prefix, i))
	}
	m.put(prefix+"-10", "overwritten")
	require.Eventually(m.t, "the tombstones are dropped", func() error {
		if now := m.forgotten(); now < before+10 {
			return fmt.Errorf("%v of 10 delete markers are forgotten", now-before)
		}
		return nil
	})
}

// awaitHeard waits until the given peers have recorded that the named node's database is newer than
// its snapshot.
func (m *machines) awaitHeard(node string, by ...string) {
	m.t.Helper()
	b, err := os.ReadFile(filepath.Join(m.snapshots, node, "rows", "age"))
	require.NoError(m.t, err)
	then, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64)
	require.NoError(m.t, err)
	id, err := m.member(node).NodeID()
	require.NoError(m.t, err)

	require.Eventually(m.t, "the peers record a later state", func() error {
		for _, name := range by {
			if m.heard(m.member(name), id) <= then {
				return fmt.Errorf("%s does not remember %s to be newer than its copy", name, node)
			}
		}
		return nil
	})
}

// heard returns the write counter (age) of the named node's database, as last recorded by the given
// peer.
func (m *machines) heard(by fleet.Member, node string) uint64 {
	b, err := os.ReadFile(filepath.Join(by.Dir, "heard"))
	if err != nil {
		return 0 // nothing is recorded yet
	}
	_, rest, _ := strings.Cut(string(b), node+" ")
	age, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.ParseUint(age, 10, 64) // 0 if the node is not listed
	return n
}

// forgotten returns the number of tombstones that the metadata nodes have collected.
func (m *machines) forgotten() (all float64) {
	m.t.Helper()
	for _, x := range m.Members() {
		if x.Service == fleet.Meta {
			n, err := m.Metric(m.t.Context(), x.Name, "hangar_meta_forgotten_rows_total")
			require.NoError(m.t, err)
			all += n
		}
	}
	return all
}

// restore kills the named processes and restores their snapshots.
func (m *machines) restore(names ...string) {
	m.t.Helper()
	for _, name := range names {
		require.NoError(m.t, m.Kill(name))
		CopyFolder(m.t, filepath.Join(m.snapshots, name), m.member(name).Dir)
	}
}

// settle waits until the given rolled-back node has restarted empty and the other nodes have
// refilled it. No deleted object may be visible at any time.
func (m *machines) settle(what, old string) {
	m.t.Helper()
	var aside []string
	require.Eventually(m.t, "the outdated node is refilled", func() (err error) {
		m.hold(what)
		if aside, err = glob.In(m.member(old).Dir, "before-*"); len(aside) == 0 {
			return errors.Join(fmt.Errorf("%s: %s has not begun anew", what, old), err)
		}
		answer, err := ask(m.t.Context(), m.member("admin-1").API+"/health")
		if err == nil && !strings.Contains(answer, "fully operational") {
			err = errors.New(answer)
		}
		return err
	})

	m.hold(what)
	for _, folder := range aside {
		require.NoError(m.t, os.RemoveAll(folder))
	}
}
