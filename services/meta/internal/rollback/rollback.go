// Package rollback detects a metadata node that was restored from an old copy of its disk or
// machine. Such a node has forgotten deletes, and the other nodes may already have collected the
// tombstones, so the node's rows would resurrect deleted objects. The node cannot detect the
// rollback itself. A single external record of the node's state is not safe either, because that
// record may have been restored along with the node. Every other node of the layout therefore
// remembers the node's age, a counter that grows as the node's rows change.
//
// Nodes report their age counters to each other. If a node reports a lower counter than a peer
// remembers, the peer keeps the remembered counter and sends it back, and the rolled-back node
// exits. A starting node does not serve until its rolled-back peers have exited.
//
// The package does no I/O. The caller transports the messages, and persists the remembered
// counters.
package rollback

import (
	"maps"
	"sync"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Message is a request or a reply with which metadata nodes exchange their age counters.
type Message struct {
	Node object.NodeID `json:"node"`
	// Age is the sender's age counter, which grows as the sender's rows change.
	Age nodeapi.Age `json:"age"`
	// Heard has the age counters that the sender remembers for other nodes. In a request, Heard lists
	// the nodes that appear rolled back. In a reply, Heard lists the node that sent the request.
	Heard map[object.NodeID]nodeapi.Age `json:"heard,omitempty"`
}

// Evidence shows that this node was rolled back: a peer remembers an age counter that this node's
// rows have not reached.
type Evidence struct {
	Peer object.NodeID
	Age  nodeapi.Age
}

// Memory holds a node's age counter and the counters that the node remembers for its peers. All
// methods are safe for concurrent use.
type Memory struct {
	self     object.NodeID
	startAge nodeapi.Age // the age counter at startup

	mu       sync.Mutex
	age      nodeapi.Age                   // guarded by mu
	heard    map[object.NodeID]nodeapi.Age // guarded by mu
	behind   map[object.NodeID]nodeapi.Age // remembered counters of peers that now report a lower counter; guarded by mu
	evidence Evidence                      // guarded by mu
}

// New returns the Memory of the given node. startAge is the node's age counter at startup. The map
// holds the peers' age counters that the node persisted in its previous run.
func New(self object.NodeID, startAge nodeapi.Age, heard map[object.NodeID]nodeapi.Age) *Memory {
	m := &Memory{self: self, startAge: startAge, age: startAge, heard: map[object.NodeID]nodeapi.Age{}, behind: map[object.NodeID]nodeapi.Age{}}
	maps.Copy(m.heard, heard)
	return m
}

// SetAge records a new value of this node's age counter.
func (m *Memory) SetAge(to nodeapi.Age) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.age = to
}

// Question returns the message that the node sends to all its peers.
func (m *Memory) Question() Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Message{Node: m.self, Age: m.age, Heard: maps.Clone(m.behind)}
}

// Answer records the age counters in a peer's request, and returns the reply.
func (m *Memory) Answer(q Message) Message {
	m.Observe(q)
	m.mu.Lock()
	defer m.mu.Unlock()
	return Message{Node: m.self, Age: m.age, Heard: map[object.NodeID]nodeapi.Age{q.Node: m.heard[q.Node]}}
}

// Observe records the age counters in a peer's request or reply. It reports whether the peer is
// rolled back, that is, whether the peer's counter is below the value that this node remembers.
func (m *Memory) Observe(w Message) (behind bool) {
	if w.Node == m.self || w.Node.IsZero() {
		return false
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if known := w.Heard[m.self]; m.isBehind(known) && m.evidence.Age.Before(known) {
		m.evidence = Evidence{w.Node, known}
	}
	if known := m.heard[w.Node]; w.Age.Before(known) {
		m.behind[w.Node] = known
		return true
	}

	delete(m.behind, w.Node)
	m.heard[w.Node] = w.Age
	return false
}

// IsBehind reports whether the given age counter, which was recorded elsewhere for this node,
// proves that the node's rows were rolled back.
func (m *Memory) IsBehind(known nodeapi.Age) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isBehind(known)
}

// isBehind implements IsBehind; the caller holds mu. A peer can know a higher age counter from this
// process's current run only if this machine was resumed from an earlier snapshot after reporting
// that counter.
func (m *Memory) isBehind(known nodeapi.Age) bool {
	if m.age.SameRun(known) {
		return m.age.Before(known)
	}
	return m.startAge.Before(known)
}

// RolledBack returns the strongest evidence that this node's rows were rolled back. ok is false if
// there is no such evidence.
func (m *Memory) RolledBack() (e Evidence, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.evidence, !m.evidence.Peer.IsZero()
}

// Heard returns the remembered counters of the peers.
func (m *Memory) Heard() map[object.NodeID]nodeapi.Age {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.heard)
}

// Retain forgets the age counters of all nodes except the given members, and returns the remaining
// counters.
func (m *Memory) Retain(members []object.NodeID) map[object.NodeID]nodeapi.Age {
	m.mu.Lock()
	defer m.mu.Unlock()
	kept := map[object.NodeID]nodeapi.Age{}
	for _, n := range members {
		if age := m.heard[n]; age > 0 && n != m.self {
			kept[n] = age
		}
	}
	m.heard = maps.Clone(kept)
	return kept
}
