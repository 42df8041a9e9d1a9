package machines

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"
	"weak"

	"hangar.example/hangar.git/internal/neterr"
)

// Port is the default port for connections between machines.
const Port = 3901

// Access holds the settings that a joining machine receives from its inviter, besides the control
// state.
type Access struct {
	AccessKey string `json:"accessKey,omitempty"`
	Bucket    string `json:"bucket,omitempty"`
	// Authenticated is set if the control state is signed: see control.RequireAuthentication.
	Authenticated bool `json:"authenticated,omitempty"`
	// Guest is set by Join if the cluster consists of separate processes.
	Guest bool `json:"-"`
}

// Options configure a Network.
type Options struct {
	// Dir is the data directory.
	Dir string
	// Listen is the host:port for other machines. An empty Listen means Port on all interfaces, or a
	// free port if Port is taken.
	Listen string
	// Announce lists the addresses (host:port) that other machines dial. An empty list means the
	// listener's addresses.
	Announce []string
	// Peers lists extra addresses (host:port) that are tried for every other machine.
	Peers []string
	// Now is the clock used to expire invitations; nil means time.Now.
	Now func() time.Time
	// Name is the display name of this machine.
	Name string
	// JoinServer makes the machine a join server of a cluster of separate processes: see guest.go.
	JoinServer bool
	// Access, unless nil, returns the settings for a joining machine.
	Access func() Access
	// Ready, unless nil, is closed once Access may be called. Join requests wait until Ready is
	// closed.
	Ready <-chan struct{}
	// Report, unless nil, returns the machine's answer to a ping. The function must not block.
	Report func() Report
	Log    *slog.Logger
}

// Network is one machine's view of the cluster, and its connections to the other machines. A
// Network is idle until the machine has joined a cluster or called Bootstrap.
type Network struct {
	o Options

	running   sync.WaitGroup // connection handlers and link maintainers; Run waits for them
	listening chan struct{}  // closed once listener is set
	self      ID             // never changes
	tls       *tls.Config    // never changes
	runID     string         // distinguishes this process from other processes with the same key; never changes

	cloned     chan struct{} // closed by markCloned: see ErrClone
	markCloned func()

	initial  *state // holds the key of a machine that belongs to no cluster yet
	readOnly bool   // changes stay in memory: see OpenStopped

	mu              sync.Mutex
	state           *state                                     // the content of File, or nil; replaced but never modified; guarded by mu
	changed         chan struct{}                              // closed when state is replaced; guarded by mu
	retry           chan struct{}                              // closed to end the backoff of missing links; guarded by mu
	nodes           []string                                   // this machine's storage nodes; nil before SetNodes; guarded by mu
	listener        net.Listener                               // set before the channel `listening` is closed
	handlers        map[string]func(context.Context, net.Conn) // guarded by mu
	links           map[ID]*link                               // guarded by mu
	expectedLinks   map[ID]chan struct{}                       // see expectLink; guarded by mu
	dialBacks       map[string]chan<- *tls.Conn                // awaited dial-backs by token; guarded by mu
	lastAddr        map[ID]string                              // the address at which a machine last answered; guarded by mu
	unauthenticated chan struct{}                              // semaphore for inbound connections that are not authenticated yet
	conns           map[ID][]weak.Pointer[tls.Conn]            // connections by peer, for closeRemoved; may include closed ones; guarded by mu
	relayed         map[ID][]weak.Pointer[tls.Conn]            // the connections that this machine has dialed through another machine; guarded by mu
}

// maxUnauthenticated bounds the inbound connections that are not authenticated yet.
const maxUnauthenticated = 64

// Open reads the machine's key and the machine list from the data directory. Open does not open the
// port: see Start.
func Open(o Options) (*Network, error) {
	s, err := readState(o.Dir)
	if err != nil {
		return nil, err
	}
	if s != nil && s.selfRemoved() {
		return nil, ErrRemoved
	}
	if s != nil && s.Cluster == "" {
		return nil, fmt.Errorf("%s has not finished joining a cluster: repeat hangar join, or remove %s to start a separate store", o.Dir, File)
	}
	return newNetwork(o, s)
}

// Self returns the id of this machine.
func (n *Network) Self() ID { return n.self }

// newNetwork returns an idle Network. The state is nil for a machine that belongs to no cluster.
func newNetwork(o Options, s *state) (n *Network, err error) {
	if o.Access == nil {
		o.Access = func() Access { return Access{} }
	}
	if o.Report == nil {
		o.Report = func() Report { return Report{} }
	}
	if o.Now == nil {
		o.Now = time.Now
	}

	n = &Network{
		o: o, state: s, listening: make(chan struct{}), changed: make(chan struct{}), handlers: map[string]func(context.Context, net.Conn){},
		links: map[ID]*link{}, dialBacks: map[string]chan<- *tls.Conn{}, lastAddr: map[ID]string{}, unauthenticated: make(chan struct{}, maxUnauthenticated),
		conns: map[ID][]weak.Pointer[tls.Conn]{}, relayed: map[ID][]weak.Pointer[tls.Conn]{},
		runID: rand.Text(), retry: make(chan struct{}), cloned: make(chan struct{}), expectedLinks: map[ID]chan struct{}{},
	}

	n.markCloned = sync.OnceFunc(func() { close(n.cloned) })
	n.handlers[updateService] = n.serveUpdate
	if s == nil { // this key is stored only if Bootstrap is called
		n.initial = newState()
	}
	n.self, n.tls, err = tlsConfig(cmp.Or(s, n.initial).Key)
	return n, err
}

// Cluster describes the cluster that a machine belongs to.
type Cluster struct {
	ID         string
	Control    Group
	HostedHere bool // this machine is in the control group
	Zone       string
	HostNames  []string // the names of the machines in the control group
}

// Cluster describes this machine's cluster. The boolean result is false if the machine belongs to
// no cluster.
func (n *Network) Cluster() (h Cluster, joined bool) {
	s := n.snapshot()
	if s == nil {
		return h, false
	}
	h = Cluster{ID: s.Cluster, Control: s.Control, HostedHere: s.Control.Has(n.self), HostNames: s.hostNames()}
	if m := s.find(n.self); m != nil {
		h.Zone = m.Zone
	}
	return h, true
}

// SetGroup durably replaces the control group by a group with a higher version number. The change
// is announced to all machines over their links.
func (n *Network) SetGroup(to Group) error {
	return n.update(func(s *state) error {
		if to.Edition <= s.Control.Edition {
			return errors.New("the control state has moved meanwhile")
		}
		s.Control = to
		return nil
	})
}

// Changed returns a channel that is closed at the next change of this machine's stored state.
func (n *Network) Changed() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.changed
}

// Linked reports whether there is a link to a machine. To find out whether a machine is up, use
// Survey.
func (n *Network) Linked(id ID) bool { return id == n.self || n.linkTo(id) != nil }

// linkTo returns the link to a machine, or nil.
func (n *Network) linkTo(id ID) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[id]
}

// PeerTLS returns a TLS configuration with this machine's key, for NATS routes. The configuration
// accepts a peer only if the peer is a cluster member and the callback returns true.
func (n *Network) PeerTLS(admit func(ID) bool) *tls.Config {
	c := n.tls.Clone()
	c.VerifyConnection = func(s tls.ConnectionState) error {
		id, err := peerID(s)
		if err == nil && (n.snapshot().member(id) == nil || !admit(id)) {
			err = errWrongPeer
		}
		return err
	}
	return c
}

// Machines returns the current members, as far as this machine knows them.
func (n *Network) Machines() []Machine {
	return slices.DeleteFunc(n.AllMachines(), func(m Machine) bool { return m.Removed })
}

// AllMachines returns the current and the removed members. If this machine belongs to no cluster,
// the result holds only this machine.
func (n *Network) AllMachines() []Machine {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == nil {
		return []Machine{{ID: n.self, Name: n.o.Name, Nodes: n.nodes}}
	}
	return slices.Clone(n.state.Machines)
}

func (n *Network) snapshot() *state {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state
}

// update applies the callback to a copy of the state, writes the copy durably, and makes the copy
// current. If the callback fails, nothing changes.
func (n *Network) update(do func(*state) error) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	next := n.state.clone()
	if err := do(next); err != nil {
		return err
	}
	if !n.readOnly {
		if err := next.write(n.o.Dir); err != nil {
			return err
		}
	}

	n.state = next
	close(n.changed)
	n.changed = make(chan struct{})
	n.closeRemoved()
	return nil
}

// Bootstrap makes this machine the first member of a cluster and opens its port, unless the machine
// is already a member.
func (n *Network) Bootstrap(ctx context.Context, cluster, zone string) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	if n.state != nil {
		return nil
	}
	s := n.initial.clone()
	s.Cluster, s.Control, s.Machines = cluster, Group{Edition: 1, Hosts: []ID{n.self}}, []Machine{{ID: n.self, Name: n.o.Name, Zone: zone, Edition: 1}}
	if n.o.JoinServer { // separate processes have no control group
		s.Control, s.Machines[0].JoinServer = Group{}, true
	}
	if err := n.listen(ctx); err != nil {
		return err
	}

	if err := s.write(n.o.Dir); err != nil {
		return errors.Join(err, n.listener.Close())
	}
	n.state = s
	close(n.listening)
	return nil
}

func newState() *state {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails
	return &state{Version: stateVersion, Key: seed}
}

// Start opens the port if the machine belongs to a cluster, and does nothing otherwise. The caller
// must call Run afterwards.
func (n *Network) Start(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == nil {
		return nil
	}
	if n.state.find(n.self).Guest() { // a machine in a cluster of separate processes only dials join servers
		n.listener = &listener{closed: make(chan struct{})}
	} else if err := n.listen(ctx); err != nil {
		return err
	}
	close(n.listening)
	return nil
}

// listen opens the port. The caller holds mu.
func (n *Network) listen(ctx context.Context) (err error) {
	addr := cmp.Or(n.o.Listen, ":"+strconv.Itoa(Port))
	config := net.ListenConfig{KeepAliveConfig: keepAlive}
	n.listener, err = config.Listen(ctx, "tcp", addr)
	if n.o.Listen == "" && neterr.IsAddrInUse(err) {
		n.listener, err = config.Listen(ctx, "tcp", ":0")
	}
	if err != nil {
		return fmt.Errorf("HANGAR_CLUSTER_ADDR: %w", err)
	}
	return nil
}

// addrs returns the addresses that this machine publishes.
func (n *Network) addrs() []string { return union(n.snapshot().Public, n.ownAddrs()) }

// union returns the first list, followed by the entries of the second list that are not in the
// first.
func union(first, more []string) []string {
	all := slices.Clone(first)
	for _, addr := range more {
		if !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

// ownAddrs returns Options.Announce, or else the addresses of the listener.
func (n *Network) ownAddrs() (all []string) {
	if len(n.o.Announce) > 0 {
		return n.o.Announce
	}

	at, ok := n.listener.Addr().(*net.TCPAddr)
	if !ok {
		return nil
	}

	port := strconv.Itoa(at.Port)
	if !at.IP.IsUnspecified() {
		return []string{net.JoinHostPort(at.IP.String(), port)}
	}

	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}

	const limit = 8 // other machines dial all published addresses
	for _, a := range own {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() && len(all) < limit {
			all = append(all, net.JoinHostPort(ip.IP.String(), port))
		}
	}
	return all
}

// CheckAddrs validates the addresses for Invite.
func CheckAddrs(addrs []string) error {
	for _, a := range addrs {
		if host, _, err := net.SplitHostPort(a); err != nil || host == "" {
			return fmt.Errorf("%q is not an address: expected host:port, such as home.example.org:%d", a, Port)
		}
	}
	return nil
}

// Invite creates an invitation and returns its encoded Line. The argument may list extra addresses
// of this machine (host:port), which are tried first and are published to all machines.
func (n *Network) Invite(at []string) (string, error) {
	select {
	case <-n.listening:
	default:
		return "", errors.New("this machine does not belong to a cluster yet")
	}

	if len(at) == 0 {
		at = n.snapshot().Public
	}
	l := Line{By: n.self, Addrs: union(at, n.ownAddrs())}
	if len(l.Addrs) == 0 {
		return "", errors.New("this machine has no address at which others could reach it")
	}

	err := n.update(func(s *state) error {
		s.Invitations, l.Secret = addInvitation(s.Invitations, n.o.Now())
		s.Public = at
		if m := s.find(n.self); !slices.Equal(m.Addrs, l.Addrs) { // the joining machine must receive the new addresses
			m.Addrs = l.Addrs
			m.Edition++
		}
		return nil
	})
	return l.String(), err
}

// Serve registers the handler for connections that other machines open with Dial to the given
// service name. The handler must close the connection, and return when ctx ends.
func (n *Network) Serve(name string, do func(ctx context.Context, c net.Conn)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handlers[name] = do
}

// Run keeps this machine connected to the other machines until ctx ends. Run returns ErrRemoved if
// this machine is removed from the cluster, and ErrClone if another process runs with the same key.
func (n *Network) Run(ctx context.Context) error {
	select {
	case <-n.listening:
	case <-ctx.Done():
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n.running.Go(func() { n.accept(ctx) })
	err := n.maintainLinks(ctx)
	cancel()
	err = errors.Join(err, n.listener.Close())
	n.running.Wait()
	return err
}

// addrsInterval is the interval at which the machine checks whether its addresses have changed.
const addrsInterval = 30 * time.Second

// maintainLinks starts maintainLink for each machine, and publishes changes of this machine's
// addresses.
func (n *Network) maintainLinks(ctx context.Context) error {
	dialing := map[ID]bool{n.self: true}
	for {
		changed := n.Changed() // before the checks, so that no change is missed
		if err := n.Err(); err != nil {
			return err
		}
		if err := n.publishSelf(); err != nil {
			n.o.Log.WarnContext(ctx, "cannot record the addresses of this machine", "error", err)
		}

		s := n.snapshot()
		for _, m := range s.Machines {
			if !dialing[m.ID] && n.needsLink(s, m) {
				dialing[m.ID] = true
				n.running.Go(func() { n.maintainLink(ctx, m.ID) })
			}
		}

		select {
		case <-changed:
		case <-n.cloned:
		case <-time.After(addrsInterval):
		case <-ctx.Done():
			return nil
		}
	}
}

// SetNodes publishes the ids of this machine's storage nodes.
func (n *Network) SetNodes(nodes []string) error {
	n.mu.Lock()
	n.nodes = nodes
	joined := n.state != nil
	n.mu.Unlock()
	if !joined { // maintainLinks publishes the node ids after Bootstrap
		return nil
	}
	return n.publishSelf()
}

func (n *Network) publishSelf() error {
	if n.readOnly {
		return nil
	}

	addrs := n.addrs()
	n.mu.Lock()
	nodes := n.nodes
	n.mu.Unlock()

	m := n.snapshot().find(n.self)
	if nodes == nil && m != nil { // SetNodes has not been called yet
		nodes = m.Nodes
	}
	if m != nil && slices.Equal(m.Addrs, addrs) && m.Name == n.o.Name && slices.Equal(m.Nodes, nodes) {
		return nil
	}

	return n.update(func(s *state) error {
		if m := s.find(n.self); m != nil {
			m.Addrs, m.Name, m.Nodes = addrs, n.o.Name, nodes
			m.Edition++
		}
		return nil
	})
}
