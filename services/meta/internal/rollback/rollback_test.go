package rollback

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// disk is a node's persistent state. The simulation tracks a single object, for which the node
// holds the object itself, a tombstone, or nothing.
type disk struct {
	age   nodeapi.Age
	heard map[object.NodeID]nodeapi.Age
	holds string
	// writes counts row changes. A node ignores the changes made before it started.
	writes int
}

func (d disk) copy() disk { d.heard = maps.Clone(d.heard); return d }

// machine is a node with its disk and an earlier snapshot of that disk.
type machine struct {
	id object.NodeID
	disk
	snapshot     disk
	memory       *Memory // nil while the node is down
	serves       bool
	begun        bool // the node has advanced its age counter in this run
	writesAtAge  int  // number of row changes when the age counter last advanced
	skippedSteps int  // steps elapsed since the age counter last advanced
}

// write simulates a row change that sets the node's state for the object to the given value.
func (m *machine) write(holds string) { m.holds, m.writes = holds, m.writes+1 }

// world is a simulated cluster in which an object is deleted and its tombstone collected.
type world struct {
	t     *testing.T
	r     *rand.Rand
	nodes []*machine
	log   []string
}

func (w *world) logf(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

// start starts a process with the state on the machine's disk.
func (m *machine) start() {
	m.memory = New(m.id, m.age, m.heard)
	m.serves = false
	m.begun = false
	m.writesAtAge = m.writes
	m.skippedSteps = 0
}

// ask makes a node exchange age counters with all running peers. It returns the number of running
// peers, and whether a rolled-back peer has yet to exit.
func (w *world) ask(m *machine) (there int, wait bool) {
	for _, o := range w.nodes {
		if o == m || o.memory == nil {
			continue
		}
		there++
		answer := o.memory.Answer(m.memory.Question())
		wait = m.memory.Observe(answer) || wait
	}
	return there, wait
}

// step runs one rollback check on a running node. A rolled-back node exits, and any other node
// serves once no rolled-back peer is running.
func (w *world) step(i int) {
	m := w.nodes[i]
	there, wait := w.ask(m)
	if e, old := m.memory.RolledBack(); old {
		w.logf("node %d is old: %d is known", i, e.Age>>16)
		m.memory, m.serves = nil, false
		return
	}
	if wait {
		return
	}

	m.serves = true
	switch {
	case there == 0: // an isolated node must not overtake the age counter that its peers remember
	case !m.begun:
		m.begun, m.age, m.writesAtAge = true, m.age.Begun(), m.writes
	case m.writes == m.writesAtAge: // the rows are unchanged, so a copy made since the last step is up to date
		m.skippedSteps++
	default:
		m.age = m.age.Grown(m.skippedSteps + 1)
		m.writesAtAge = m.writes
		m.skippedSteps = 0
	}
	m.memory.SetAge(m.age)
	m.heard = m.memory.Retain(w.ids())
}

func (w *world) ids() (all []object.NodeID) {
	for _, m := range w.nodes {
		all = append(all, m.id)
	}
	return all
}

// read fails the test if a majority of nodes serves and one of them still has the deleted object.
func (w *world) read() {
	serving := 0
	var object []int
	for i, m := range w.nodes {
		if m.serves {
			serving++
			if m.holds == "object" {
				object = append(object, i)
			}
		}
	}
	if serving > len(w.nodes)/2 && len(object) > 0 {
		w.t.Fatalf("the deleted object returns, from nodes %v:\n%v", object, w.log)
	}
}

// TestDeletedDataStaysDeleted rolls a minority of the machines back to before a delete, after the
// tombstone was collected, and starts the machines in random order. No serving majority may
// resurrect the object.
func TestDeletedDataStaysDeleted(t *testing.T) {
	recognized := 0
	for seed := range uint64(1000) {
		w := &world{t: t, r: rand.New(rand.NewPCG(seed, 0))}
		for range 3 + 2*w.r.IntN(2) {
			m := &machine{id: object.NewNodeID(), disk: disk{holds: "object"}}
			m.start()
			w.nodes = append(w.nodes, m)
		}
		recognized += w.rollBackSome()
	}
	if recognized == 0 {
		t.Error("no old copy was ever recognized")
	}
}

// live runs all nodes for a number of steps, with random restarts. Clients either write in every
// step or do not write at all.
func (w *world) live(steps int) {
	idle := w.r.IntN(2) == 0
	for range steps {
		for i, m := range w.nodes {
			if w.r.IntN(20) == 0 {
				m.start()
			}
			if !idle {
				m.write(m.holds)
			}
			w.step(i)
		}
	}
}

// rollBackSome takes snapshots of a minority of the disks, deletes the object, collects its
// tombstone and restores the snapshots. It then starts and kills machines at random, and returns
// how many machines were detected as rolled back.
func (w *world) rollBackSome() (recognized int) {
	w.live(1 + w.r.IntN(10))
	old := w.r.Perm(len(w.nodes))[:1+w.r.IntN(len(w.nodes)/2)]
	for _, i := range old {
		w.nodes[i].snapshot = w.nodes[i].copy()
	}

	for _, m := range w.nodes {
		m.write("marker")
	}
	w.live(2 + w.r.IntN(30)) // a tombstone is kept for longer than one step of the age counter
	for _, m := range w.nodes {
		m.write("")
	}

	for i, m := range w.nodes {
		if slices.Contains(old, i) {
			m.disk = m.snapshot
			w.logf("node %d goes back to %d", i, m.age>>16)
		} else if w.r.IntN(2) == 0 {
			w.logf("node %d restarts at %d", i, m.age>>16)
		} else {
			continue // this node keeps running
		}
		m.memory, m.serves = nil, false
	}

	ended := map[int]bool{}
	i := 0
	for range 80 {
		if w.r.IntN(4) == 0 { // usually the same node gets the next event too
			i = w.r.IntN(len(w.nodes))
		}

		switch m := w.nodes[i]; {
		case m.memory != nil && w.r.IntN(3) == 0:
			w.logf("node %d is killed at %d", i, m.age>>16)
			m.memory, m.serves = nil, false
		case m.memory != nil:
			w.step(i)
			if m.memory == nil {
				ended[i] = true
			}
		case !ended[i]:
			w.logf("node %d starts", i)
			m.start()
		}
		w.read()
	}

	for i := range ended {
		if !slices.Contains(old, i) {
			w.t.Fatalf("node %d ended, which is not old:\n%v", i, w.log)
		}
	}
	return len(ended)
}

// TestResumedMachine checks that a process resumed from a snapshot of its machine's memory detects
// the rollback, when a peer remembers a higher age counter from the same process.
func TestResumedMachine(t *testing.T) {
	self, other := object.NewNodeID(), object.NewNodeID()
	began := nodeapi.Age(0).Begun()
	then := began.Begun().Grown(1)
	m := New(self, began, nil)
	m.SetAge(then)
	m.Observe(Message{Node: other, Age: 1, Heard: map[object.NodeID]nodeapi.Age{self: then}})
	if e, old := m.RolledBack(); old {
		t.Errorf("a process that hears its own age ends: %+v", e)
	}
	m.Observe(Message{Node: other, Age: 1, Heard: map[object.NodeID]nodeapi.Age{self: then.Grown(1)}})
	if e, old := m.RolledBack(); !old || e.Peer != other || e.Age != then.Grown(1) {
		t.Errorf("one that was resumed goes on: %+v", e)
	}
}
