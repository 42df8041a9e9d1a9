package scale

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Kinds of traffic. Any other kind is the service and operation of a NATS subject, such as
// "meta.scan". A reply has the kind of its request.
const (
	kindDirect   = "direct"   // frames on direct connections
	kindConnect  = "connect"  // the setup of direct connections
	kindProtocol = "protocol" // NATS pings and subscriptions
	kindControl  = "control"  // reads of the control state
	kindStatus   = "status"   // discovery of processes
	kindAges     = "meta.ages"
	kindHint     = "blocks.release"
)

// flow is a class of messages, as the process that has dialed the connection sees it.
type flow struct {
	service, kind string
	sent          bool
}

func (f flow) ofAdmin() bool { return f.service == "admin" || strings.HasPrefix(f.kind, "admin:") }

// cost is an amount of traffic. The bytes include all headers above TCP.
type cost struct{ messages, bytes float64 }

func (c cost) plus(o cost) cost   { return cost{c.messages + o.messages, c.bytes + o.bytes} }
func (c cost) per(n float64) cost { return cost{c.messages / n, c.bytes / n} }
func (c cost) String() string     { return fmt.Sprintf("%.1f; %.1f kB", c.messages, c.bytes/1000) }

// traffic is the cost of each flow.
type traffic map[flow]cost

// only returns the flows of the given kinds.
func (t traffic) only(kinds ...string) traffic {
	return t.filter(func(f flow) bool { return slices.Contains(kinds, f.kind) })
}

// without returns the flows of all other kinds.
func (t traffic) without(kinds ...string) traffic {
	return t.filter(func(f flow) bool { return !slices.Contains(kinds, f.kind) })
}

func (t traffic) filter(keep func(flow) bool) traffic {
	kept := maps.Clone(t)
	maps.DeleteFunc(kept, func(f flow, _ cost) bool { return !keep(f) })
	return kept
}

// delivered counts each message once per receiver.
func (t traffic) delivered() (sum cost) {
	for f, c := range t {
		if !f.sent || f.kind == kindDirect {
			sum = sum.plus(c)
		}
	}
	return sum
}

// total counts the messages that were sent, and again those that were received.
func (t traffic) total() (sum cost) {
	for _, c := range t {
		sum = sum.plus(c)
	}
	return sum
}

// String lists the delivered messages by kind.
func (t traffic) String() string {
	var lines []string
	for f := range t {
		lines = append(lines, fmt.Sprintf("%s: %v", f.kind, t.only(f.kind).delivered()))
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), ", ")
}

// servesClients reports whether a flow is the work of S3 requests, including their deferred work.
func servesClients(f flow) bool {
	switch f.kind {
	case kindConnect, kindProtocol, kindControl, kindStatus, kindAges:
		return false
	}
	return !f.ofAdmin() && !strings.HasSuffix(f.kind, ".digests")
}

// meter adds up the traffic of a cluster. It is safe for concurrent use.
type meter struct {
	mu      sync.Mutex // guards all fields
	counts  traffic
	active  time.Time         // of the last message that servesClients
	replies map[string]string // the kind of each request, by its reply subject
	direct  map[string]int    // open direct connections, by the service that has dialed
}

func newMeter() *meter {
	return &meter{counts: traffic{}, replies: map[string]string{}, direct: map[string]int{}}
}

// record counts one message. The caller holds mu.
func (m *meter) record(on *tap, kind string, sent bool, bytes int) {
	f := flow{on.service, kind, sent}
	m.counts[f] = m.counts[f].plus(cost{1, float64(bytes)})
	if servesClients(f) {
		m.active = time.Now()
	}
}

// reset starts a new measurement.
func (m *meter) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.counts)
}

// read returns the traffic since the last reset.
func (m *meter) read() traffic {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.counts)
}

// silence returns the time since the last message that servesClients.
func (m *meter) silence() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.active)
}

// connections counts the open direct connections that the nodes of a service have dialed.
func (m *meter) connections(service string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.direct[service]
}
