package joined

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// disaster is a failure of one or all of three machines with replication factor 3. Recovery must
// need no operator.
type disaster struct {
	name string
	do   func(s *store, m *machine)
}

// disasters lists the failures from package drills that a cluster repairs by itself. The remaining
// failures are tested in recovery_test.go, except for the checks that a server makes before it
// contacts any machine.
var disasters = []disaster{
	{"old snapshot", func(s *store, m *machine) { s.rollBack(m, ".") }},
	{"clone", (*store).clone},
	{"old rows", func(s *store, m *machine) { s.rollBack(m, "meta") }},
	{"old blocks", func(s *store, m *machine) { s.rollBack(m, "blocks") }},
	{"old block index", func(s *store, m *machine) { s.rollBack(m, "blocks/index") }},
	{"old NATS folder", func(s *store, m *machine) { s.rollBack(m, "nats-2") }},
	{"lost rows", func(s *store, m *machine) { s.lose(m, "meta/rows") }},
	{"lost block index", func(s *store, m *machine) { s.lose(m, "blocks/index") }},
	{"lost segment", func(s *store, m *machine) { s.lose(m, "blocks/segments/*.seg") }},
	{"lost table", func(s *store, m *machine) { s.lose(m, "meta/rows/*.sst") }},
	{"lost control state", func(s *store, m *machine) { s.lose(m, "nats-2", "control.export*") }},
	{"lost log of the block index", func(s *store, m *machine) {
		m.powerOff()
		drills.Remove(s.t, m.Dir, "blocks/index/*.mem")
		m.start()
	}},
	{"corrupt tables and body", func(s *store, m *machine) {
		body := rand.Text() + rand.Text() + rand.Text()
		s.put(m, "body", body+strings.Repeat(rand.Text(), 100))
		m.Stop()
		drills.CorruptTable(s.t, filepath.Join(m.Dir, "meta", "rows"))
		drills.TruncateTable(s.t, filepath.Join(m.Dir, "blocks", "index"))
		drills.CorruptContent(s.t, filepath.Join(m.Dir, "meta", "bodies"), body)
		m.start()
	}},
	{"torn copy", func(s *store, m *machine) {
		s.put(m, "torn", "x")
		m.Kill()
		drills.TearJournal(s.t, filepath.Join(m.Dir, "meta"))
		m.start()
	}},
	{"files removed under the server", func(s *store, m *machine) {
		drills.Remove(s.t, m.Dir, "meta/bodies/*.seg", "blocks/segments/*.seg", "meta/rows/MANIFEST", "blocks/index/MANIFEST")
		s.write(m)
		for _, name := range []string{"meta/rows/MANIFEST", "blocks/index/MANIFEST"} {
			require.Eventually(s.t, name+" is written again", func() error { _, err := os.Stat(filepath.Join(m.Dir, name)); return err }, require.Within(timeout))
		}
		m.Stop()
		m.start()
	}},
	{"power cut everywhere", func(s *store, m *machine) { s.restartAll(m, func(*machine) {}) }},
	{"NATS folders lost everywhere", func(s *store, m *machine) {
		s.restartAll(m, func(m *machine) { drills.Remove(s.t, m.Dir, "nats-2") })
	}},
	{"old NATS folders everywhere", func(s *store, m *machine) {
		old := map[*machine]string{}
		s.restartAll(m, func(m *machine) { old[m] = m.snapshot() })
		s.write(m)
		s.restartAll(m, func(m *machine) { m.restore(old[m], "nats-2") })
	}},
	{"old snapshot starts before the others", func(s *store, old *machine) {
		snapshot := s.outdatedSnapshot(old)
		s.restartAll(old, func(m *machine) {
			if m == old {
				m.restore(snapshot, ".")
			}
		})
	}},
}

// TestDisasters checks that the cluster repairs itself, with no acknowledged write lost and no
// deleted object returning. The repaired machine must then serve requests while another machine is
// off.
func TestDisasters(t *testing.T) {
	t.Parallel()
	for i, d := range disasters {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			harness.Long(t)
			s := newStore(t, "attic", "parents", "office")
			victim, other := s.machines[i%3], s.machines[(i+1)%3]
			s.write(victim)
			d.do(s, victim)
			s.verify("after the disaster")
			s.awaitHealthy()
			victim.says("Any one machine may fail")
			require.Eventually(t, "restarted processes are not listed", func() error { return servicesUp(other, 12) }, require.Within(timeout))
			other.powerOff()
			s.write(victim)
			s.verify("another machine is off", victim)
		})
	}
}

// servicesUp returns nil if exactly the given number of nodes are up, and every node that is down
// belongs to an offline machine.
func servicesUp(m *machine, want int) error {
	status, err := m.status()
	if err != nil {
		return err
	}

	up, online := 0, map[string]bool{}
	for _, x := range status.Overview.Machines {
		online[x.Name] = x.Up
	}

	for _, n := range status.Nodes {
		if n.IsUp {
			up++
		} else if n.Hostname != nil && online[*n.Hostname] {
			return fmt.Errorf("%s node %s on %s is down", n.Service, n.ID, *n.Hostname)
		}
	}

	if up != want {
		return fmt.Errorf("%d nodes are up, want %d", up, want)
	}
	return nil
}

// outdatedSnapshot returns a machine snapshot that lacks the last writes and deletions. When the
// function returns, the tombstones have been collected, so nothing contradicts the deleted objects
// in the snapshot.
func (s *store) outdatedSnapshot(m *machine) string {
	s.t.Helper()
	m.Stop()
	old := m.snapshot()
	m.start()
	s.awaitHealthy()
	before := s.droppedTombstones()
	s.write(m)

	require.Eventually(s.t, "the tombstones are dropped", func() error {
		if s.droppedTombstones() == before {
			return errors.New("none yet")
		}
		return nil
	}, require.Within(timeout))
	return old
}

func (s *store) droppedTombstones() (all int) {
	s.t.Helper()
	for _, m := range s.machines {
		n, err := drills.DroppedTombstones(s.t.Context(), m.httpClient(), opsAddr)
		require.NoError(s.t, err)
		all += n
	}
	return all
}

// rollBack replaces a folder of a machine by its state before the last writes and deletions.
func (s *store) rollBack(m *machine, folder string) {
	s.t.Helper()
	old := s.outdatedSnapshot(m)
	m.Stop()
	m.restore(old, folder)
	m.start()
	if strings.Contains(m.Output(), "echo restored") {
		s.t.Errorf("%s offers to bring deleted objects back:\n%s", m.name, m.Output())
	}
}

// lose removes files of a stopped machine.
func (s *store) lose(m *machine, patterns ...string) {
	s.t.Helper()
	m.Stop()
	drills.Remove(s.t, m.Dir, patterns...)
	m.start()
}

// clone copies a paused machine as a hypervisor does, and starts the copy beside the original.
func (s *store) clone(m *machine) {
	s.t.Helper()
	twin := s.newMachine(m.name, m.Env...)
	m.Process.Signal(child.Pause)
	require.Eventually(s.t, m.name+" is paused", func() error {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.Process.PID()))
		if err == nil && !bytes.Contains(stat, []byte(") T ")) {
			err = errors.New(string(stat))
		}
		return err
	}, require.Within(timeout))

	drills.CopyFolder(s.t, m.Dir, twin.Dir)
	m.Process.Signal(child.Resume)
	s.put(m, "since the clone", "x")
	twin.launch("server")
	if twin.outcome() || !strings.Contains(twin.Output(), "is already running") || m.Process.Exited() {
		s.t.Fatalf("the clone says:\n%s\nthe original:\n%s", twin.Output(), m.Output())
	}
}

// restartAll cuts the power of all machines, and calls the given function for each machine. The
// given machine then starts alone, and the remaining machines start once it is waiting for them.
func (s *store) restartAll(first *machine, meanwhile func(*machine)) {
	s.t.Helper()
	for _, m := range s.machines {
		s.awaitExport(m)
	}

	for _, m := range s.machines {
		m.powerOff()
		meanwhile(m)
	}

	first.launch("server")
	first.says("The cluster is unavailable: it is waiting for")
	for _, m := range s.machines {
		if m != first {
			m.launch("server")
		}
	}

	for _, m := range s.machines {
		m.awaitReady()
	}
}

// awaitExport waits until a machine has saved the last change of the control state in its local
// export file, which takes up to a second.
func (s *store) awaitExport(m *machine) {
	s.t.Helper()
	require.Eventually(s.t, "control.export on "+m.name, func() error {
		b, err := os.ReadFile(filepath.Join(m.Dir, "control.export"))
		if err == nil && bytes.Count(b, []byte(s.keys[len(s.keys)-1].AccessKeyID)) < 3 { // the key's record name and body, and its bucket permission
			err = errors.New("the newest key is missing")
		}
		return err
	}, require.Within(timeout))
}
