// Package simnet is a TCP network in memory, for testing/synctest bubbles. It opens no socket.
//
// As with TCP, the bytes of a connection arrive in order. They are late while a link is slow or cut,
// and lost if the connection is reset first. Writes never block.
package simnet

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A packet on an intact link takes between one and two times this long.
const baseLatency = 200 * time.Microsecond

// Network connects hosts. It is safe for concurrent use.
type Network struct {
	instantPort uint16

	mu     sync.Mutex // guards the rest, and all interfaces, listeners and connections
	random *rand.Rand
	hosts  map[netip.Addr]*Interface
	conns  map[*conn]struct{}
	faults []*Fault
}

// New returns an empty network. A dial to instantPort succeeds or fails at once, and so does the
// handshake that follows. The NATS client needs that: it holds a sync.Mutex while it connects, which
// would stop the simulated clock.
func New(seed uint64, instantPort uint16) *Network {
	return &Network{
		instantPort: instantPort, random: rand.New(rand.NewPCG(seed, 0)),
		hosts: map[netip.Addr]*Interface{}, conns: map[*conn]struct{}{},
	}
}

// Fault disturbs the packets from some hosts to others, in that direction only.
type Fault struct {
	From, To []netip.Addr
	// Cut holds all packets back.
	Cut bool
	// Delay adds between half of this and all of it to the latency of each packet.
	Delay time.Duration
	// Loss is the probability that a packet is lost, and its connection reset.
	Loss float64
}

func (f *Fault) affects(from, to netip.Addr) bool {
	return slices.Contains(f.From, from) && slices.Contains(f.To, to)
}

// Inject applies a fault until heal is called. Faults may overlap.
func (n *Network) Inject(f Fault) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = append(n.faults, &f)

	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.faults = slices.DeleteFunc(n.faults, func(other *Fault) bool { return other == &f })
		for c := range n.conns {
			if f.affects(c.peer.addr.Addr(), c.addr.Addr()) {
				c.changed.Broadcast()
			}
		}
	}
}

// Reset breaks the connections between two groups of hosts, and drops the bytes in flight.
func (n *Network) Reset(some, others []netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if slices.Contains(some, c.addr.Addr()) && slices.Contains(others, c.peer.addr.Addr()) {
			c.reset()
			c.peer.reset()
		}
	}
}

// isCut reports whether packets are held back. The caller holds mu.
func (n *Network) isCut(from, to netip.Addr) bool {
	return slices.ContainsFunc(n.faults, func(f *Fault) bool { return f.Cut && f.affects(from, to) })
}

// route draws the fate of a packet. The caller holds mu.
func (n *Network) route(from, to netip.Addr) (latency time.Duration, lost bool) {
	latency = baseLatency + time.Duration(n.random.Int64N(int64(baseLatency)))
	for _, f := range n.faults {
		if f.affects(from, to) {
			latency += f.Delay - time.Duration(n.random.Int64N(int64(f.Delay/2)+1))
			lost = lost || n.random.Float64() < f.Loss
		}
	}
	return latency, lost
}
