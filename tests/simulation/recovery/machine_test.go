package recovery

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simdisk"
)

// fault is a way in which a machine fails.
type fault string

const (
	dead    fault = "dead"    // it never runs again
	wiped   fault = "wiped"   // it restarts with empty disks
	stale   fault = "stale"   // it restarts from a snapshot after the first batch of writes
	corrupt fault = "corrupt" // it restarts with bit rot in its tables and blocks
	full    fault = "full"    // it has no space until the operator is told to free some
	returns fault = "returns" // it seems dead, and comes back intact after the recovery
)

var faults = []fault{dead, wiped, stale, corrupt, full, returns}

// machine is a metadata node and a block node that fail together.
type machine struct {
	meta, blocks *simcluster.Node
	snapshots    map[*simcluster.Node]simdisk.Image
	members      []string // see noteMembers

	offline, full, returns, replaced bool
	// The machine has lost its copies of the batches in [lostFrom, lostUntil).
	lostFrom, lostUntil int
}

func (m *machine) String() string { return m.meta.Name + "+" + m.blocks.Name }

func (m *machine) nodes() []*simcluster.Node { return []*simcluster.Node{m.meta, m.blocks} }

func (m *machine) launch() {
	m.offline = false
	m.returns = false
	m.meta.Launch()
	m.blocks.Launch()
}

// keeps reports whether the machine is attached, and no fault has touched its copies of a batch.
func (m *machine) keeps(batch int) bool {
	return !m.offline && (batch < m.lostFrom || batch >= m.lostUntil)
}

func (s *story) powerOff(machines ...*machine) {
	var nodes []*simcluster.Node
	for _, m := range machines {
		m.offline = true
		m.members = nil
		nodes = append(nodes, m.nodes()...)
	}
	s.c.Crash(nodes...)
}

// inflict damages a machine. It stays offline until resume, unless it is only full.
func (s *story) inflict(f fault, m *machine) {
	s.c.Logf("FAULT of %s: %s", m, f)
	s.needsRepair = s.needsRepair || f == stale || f == corrupt || f == full
	switch f {
	case dead, returns:
		s.powerOff(m)
		m.returns = f == returns
	case wiped:
		s.powerOff(m)
		m.meta.Wipe()
		m.blocks.Wipe()
		m.lostUntil = s.batches
	case stale:
		s.powerOff(m)
		for n, image := range m.snapshots {
			n.Restore(image)
		}
		m.lostFrom = 1
		m.lostUntil = s.batches
	case corrupt:
		m.offline = true
		m.members = nil
		m.meta.Stop() // which writes the rows to a table
		m.blocks.Stop()
		if m.meta.Corrupt(simcluster.Tables) == 0 || m.blocks.Corrupt(simcluster.Segments) == 0 {
			s.t.Fatalf("%s has no files to corrupt", m)
		}
		m.lostUntil = s.batches
	case full:
		m.full = true
		m.meta.Disk.Fill()
		m.blocks.Disk.Fill()
	}
}

// resume starts the machine, if it still runs after the fault.
func (m *machine) resume(f fault) {
	if f != dead && f != returns {
		m.launch()
	}
}

// segments returns the content of a node's segment files, which have its journal or its blocks.
func segments(t *testing.T, n *simcluster.Node) []byte {
	dir := os.DirFS(n.Dir)
	var files [][]byte
	for _, name := range require.Value(fs.Glob(dir, simcluster.Segments))(t) {
		data, err := fs.ReadFile(dir, name)
		if !os.IsNotExist(err) { // the node is running
			require.NoError(t, err)
		}
		files = append(files, data)
	}
	return slices.Concat(files...)
}
