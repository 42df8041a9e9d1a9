package allowance

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Map holds the zones of the nodes and the limits of the zones. It is immutable.
type Map struct {
	// Lines holds the limits by zone. Zones without a limit are absent.
	Lines map[string]Line
	// Zones maps each storage node to its zone.
	Zones map[object.NodeID]string
}

// Options configure a Meter.
type Options struct {
	// Self is the node that does the work.
	Self object.NodeID
	// Map returns the current Map. It is called frequently.
	Map func() *Map
	// Caller and Server exchange usage reports with the other processes.
	Caller rpc.Caller
	Server rpc.Server
	// Now is the clock. It defaults to time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// Meter limits and counts the background traffic of one node. It is safe for concurrent use.
type Meter struct {
	o     Options
	waits atomic.Int64

	mu       sync.Mutex
	accounts map[string]*account // by direction.name; guarded by mu
	sharing  sharing
}

// New returns a Meter. The Meter subscribes to the usage reports of other processes when a limit
// first applies, and stays subscribed until Close.
func New(o Options) *Meter {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Meter{o: o, accounts: make(map[string]*account), sharing: newSharing()}
}

// direction is the inbound or outbound limit of one zone.
type direction struct {
	name string
	rate Rate
	line Line
}

// directions returns the limits that apply to traffic from one node to another. No limits apply
// within a zone.
func (m *Map) directions(from, to object.NodeID) (limits []direction) {
	if m == nil || len(m.Lines) == 0 {
		return nil
	}

	a, b := m.Zones[from], m.Zones[to]
	if a == b || a == "" || b == "" {
		return nil
	}
	if l := m.Lines[a]; !l.Send.IsZero() {
		limits = append(limits, direction{a + " sends", l.Send, l})
	}
	if l := m.Lines[b]; !l.Receive.IsZero() {
		limits = append(limits, direction{b + " receives", l.Receive, l})
	}
	return limits
}

// refilledAccount returns the refilled token bucket for one direction of a zone's link, and the
// rate in bytes per second. The token bucket is nil if there is no limit at this hour. The caller
// holds mu.
func (m *Meter) refilledAccount(s direction, now time.Time) (a *account, rate float64) {
	bits := s.rate.at(s.line.clock(now))
	if bits == nil {
		delete(m.accounts, s.name) // traffic during unlimited hours is not charged later
		return nil, 0
	}
	if a = m.accounts[s.name]; a == nil {
		a = new(account)
		m.accounts[s.name] = a
	}
	rate = float64(*bits) / 8
	a.refill(now, rate)
	return a, rate
}

// Turn waits until the bandwidth limits allow a transfer from one node to another, and reserves the
// approximate size of the transfer. The caller must call the returned function after the transfer,
// and should start its own timeouts only after Turn returns. Turn fails only if ctx ends.
func (m *Meter) Turn(ctx context.Context, from, to object.NodeID, bytes int64) (end func(), err error) {
	if isClientWork(ctx) {
		return func() {}, nil
	}
	for {
		wait, end := m.try(from, to, bytes)
		if wait == 0 {
			return end, nil
		}
		m.waits.Add(1)
		if err := patience.Sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
}

// Waits returns how often a transfer has had to wait for bandwidth.
func (m *Meter) Waits() int64 { return m.waits.Load() }

// try reserves bytes in all token buckets between two nodes, or returns how long to wait before
// trying again.
func (m *Meter) try(from, to object.NodeID, bytes int64) (wait time.Duration, end func()) {
	limits := m.o.Map().directions(from, to)
	if len(limits) == 0 {
		return 0, func() {}
	}

	m.subscribe()
	m.mu.Lock()
	defer m.mu.Unlock()

	now := m.o.Now()
	var booked []*account
	for _, s := range limits {
		if a, rate := m.refilledAccount(s, now); a != nil {
			wait = max(wait, a.wait(rate))
			booked = append(booked, a)
		}
	}

	if wait > 0 {
		return wait, nil
	}
	size := float64(wireSize(bytes))
	for _, a := range booked {
		a.booked += size
	}

	return 0, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, a := range booked {
			a.booked -= size
		}
	}
}

// Await waits until the bandwidth limits allow traffic in both directions between this node and
// each of the given nodes. Await reserves no bandwidth, and is meant for small requests. Await
// fails only if ctx ends.
func (m *Meter) Await(ctx context.Context, others ...object.NodeID) error {
	for _, n := range others {
		for _, way := range [][2]object.NodeID{{m.o.Self, n}, {n, m.o.Self}} {
			end, err := m.Turn(ctx, way[0], way[1], 0)
			if err != nil {
				return err
			}
			end()
		}
	}
	return nil
}

// Next selects the node that can send to this node soonest, and then calls Turn for a transfer from
// the selected node.
func (m *Meter) Next(ctx context.Context, nodes []object.NodeID, bytes int64) (node object.NodeID, end func(), err error) {
	node = m.soonest(nodes)
	end, err = m.Turn(ctx, node, m.o.Self, bytes)
	return node, end, err
}

// Limited reports whether a limit applies to traffic from any of the given nodes to this node.
func (m *Meter) Limited(from []object.NodeID) bool {
	at := m.o.Map()
	return slices.ContainsFunc(from, func(n object.NodeID) bool { return len(at.directions(n, m.o.Self)) > 0 })
}

// soonest returns the node with the shortest wait for a transfer to this node. In a tie, the
// earlier node in the list wins.
func (m *Meter) soonest(nodes []object.NodeID) (soonest object.NodeID) {
	at := m.o.Map()
	m.mu.Lock()
	defer m.mu.Unlock()

	now := m.o.Now()
	least := time.Duration(-1)
	for _, n := range nodes {
		wait := time.Duration(0)
		for _, s := range at.directions(n, m.o.Self) {
			wait += time.Nanosecond // prefer a node without a limit
			if a, rate := m.refilledAccount(s, now); a != nil {
				wait = max(wait, a.wait(rate))
			}
		}
		if least < 0 || wait < least {
			soonest, least = n, wait
		}
	}
	return soonest
}

// charge deducts the bytes of a message from the token buckets between two nodes.
func (m *Meter) charge(at *Map, from, to object.NodeID, bytes int64) {
	limits := at.directions(from, to)
	if len(limits) == 0 {
		return
	}

	size := wireSize(bytes)
	m.mu.Lock()
	now := m.o.Now()
	for _, s := range limits {
		if a, _ := m.refilledAccount(s, now); a != nil {
			a.balance -= float64(size)
			m.sharing.add(s.name, size)
		}
	}

	report := m.sharing.due(now)
	m.mu.Unlock()
	if report != nil {
		m.publish(report)
	}
}

// wireSize estimates a message's size on the network, including the headers of its TCP segments.
func wireSize(bytes int64) int64 {
	const piece, beginning = 1448, 66
	return bytes + (bytes/piece+1)*beginning
}
