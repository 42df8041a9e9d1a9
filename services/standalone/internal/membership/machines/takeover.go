package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"hangar.example/hangar.git/shared/domain/object"
)

// RedialWindow is the time within which a running machine dials a member to which it has no link. A
// machine behind NAT cannot be dialed, so a shorter silence does not show that it is down.
const RedialWindow = longestRedial + dialTimeout

// takeoverLead is the number of editions by which a takeover advances the control group. Silent hosts
// may stay members, and may know editions that this machine has missed. Their group must still lose the
// merge, or their return would undo every change since the takeover. Other changes advance by one.
const takeoverLead = 1000

// HostNames returns the names of the hosts of the control state, according to a data directory.
func HostNames(dir string) []string {
	s, err := readState(dir)
	if s == nil || err != nil {
		return nil
	}
	return s.hostNames()
}

// OtherHostNodes returns the storage nodes of the other machines that host the control state.
func OtherHostNodes(dir string) (nodes []object.NodeID, err error) {
	s, err := readState(dir)
	if s == nil || err != nil {
		return nil, err
	}
	self, _, err := tlsConfig(s.Key)
	for _, id := range s.Control.Hosts {
		if m := s.find(id); m != nil && id != self {
			nodes = append(nodes, m.NodeIDs()...)
		}
	}
	return nodes, err
}

// OpenStopped opens the Network of a stopped machine for a command that has locked its data
// directory. The Network keeps the machine's published name and addresses, and only TakeOver writes
// to the directory. An empty Options.Listen means the address that the machine has published.
func OpenStopped(o Options) (*Network, error) {
	n, err := Open(o)
	if err != nil {
		return nil, err
	}
	if n.state == nil {
		return nil, errors.New("this machine does not belong to a cluster")
	}
	n.readOnly = true
	n.o.Report = func() Report { return Report{Starting: true} }
	n.o.Ready = make(chan struct{}) // never closed, because an admission would not be stored
	if o.Listen != "" {
		return n, nil
	}

	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("cannot list the addresses of this machine, so set HANGAR_CLUSTER_ADDR: %w", err)
	}
	n.o.Listen = listenAddr(n.state.find(n.self).Addrs, interfaces)
	return n, nil
}

// listenAddr returns a listen address that accepts connections to a machine's published addresses.
// If none of them belongs to a local interface, as with port forwarding, it uses the default port.
func listenAddr(published []string, interfaces []net.Addr) string {
	var local []netip.AddrPort
	for _, text := range published {
		addr, err := netip.ParseAddrPort(text) // fails for a DNS name
		if err == nil && isLocal(addr.Addr(), interfaces) {
			local = append(local, addr)
		}
	}

	switch len(local) {
	case 0:
		return ":" + strconv.Itoa(Port)
	case 1:
		return local[0].String()
	}
	return fmt.Sprintf(":%d", local[len(local)-1].Port()) // the listener's own addresses come last
}

func isLocal(ip netip.Addr, interfaces []net.Addr) bool {
	return ip.IsLoopback() || slices.ContainsFunc(interfaces, func(a net.Addr) bool {
		own, ok := a.(*net.IPNet)
		return ok && own.IP.Equal(ip.AsSlice())
	})
}

// TakeOver makes the machine of OpenStopped the only host of the control state, and marks the given
// machines as removed. The callback must create the NATS directory of the new control group. The
// change is written after the callback has succeeded, and is announced at the machine's next start.
func (n *Network) TakeOver(ctx context.Context, lockOut []Machine, fill func(Group) error) error {
	if err := cmp.Or(ctx.Err(), n.Err()); err != nil {
		return err
	}

	s := n.snapshot().clone()
	s.Control = Group{Edition: s.Control.Edition + takeoverLead, Hosts: []ID{n.self}}
	if err := fill(s.Control); err != nil {
		return err
	}

	for _, m := range lockOut {
		if n.Linked(m.ID) {
			return fmt.Errorf("%s has just connected, and nothing was changed: repeat the command", m.Name)
		}
		s.find(m.ID).markRemoved()
	}
	return s.write(n.o.Dir)
}
