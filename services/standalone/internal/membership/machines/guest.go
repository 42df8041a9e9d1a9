package machines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
)

// A cluster of separate processes has two special kinds of machines: join servers and guests. A
// join server ("door" in stored names) is part of a NATS server of the cluster. A guest is a
// machine that has joined through a join server, runs some services, and connects to join servers
// only. Join servers trust each other. From a joined machine, a join server accepts only the ids of
// that machine's nodes.

// Guest reports whether the machine has joined a cluster of separate processes.
func (m *Machine) Guest() bool { return m != nil && len(m.Services) > 0 }

// hasJoinServers reports whether this machine is a join server, or has joined a cluster through a
// join server.
func (s *state) hasJoinServers() bool {
	return slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.JoinServer })
}

// IsGuest reports whether a data directory belongs to a machine that has joined a cluster of
// separate processes.
func IsGuest(dir string) bool {
	s, err := readState(dir)
	return s != nil && err == nil && s.hasJoinServers()
}

// Lookup returns the entry of a member, or nil for an unknown or removed machine.
func (n *Network) Lookup(id ID) *Machine {
	if s := n.snapshot(); s != nil {
		return s.member(id)
	}
	return nil
}

// needsLink reports whether this machine dials a link to m. In a cluster of separate processes,
// only the joined machines dial links, and only to join servers.
func (n *Network) needsLink(s *state, m Machine) bool {
	return !s.hasJoinServers() || m.JoinServer && !n.o.JoinServer
}

// addrsOf returns the addresses at which a machine is dialed. A join server is also dialed at the
// addresses of all other join servers, because those addresses may belong to a load balancer.
func (s *state) addrsOf(m *Machine) []string {
	addrs := m.Addrs
	for _, other := range s.Machines {
		if m.JoinServer && other.JoinServer {
			addrs = union(addrs, other.Addrs)
		}
	}
	return addrs
}

// mergeFrom merges the parts of a machine list update that the sender is trusted to change. The
// result reports whether s changed.
func (s *state) mergeFrom(from ID, msg message) bool {
	sender := s.member(from)
	switch {
	case sender == nil:
		return false
	case !sender.Guest():
		return s.merge(msg.Machines, msg.Control)
	}

	i := slices.IndexFunc(msg.Machines, func(m Machine) bool { return m.ID == from })
	storageServices := slices.DeleteFunc(slices.Clone(sender.Services), func(service string) bool { return service == Gateway })
	if i < 0 || msg.Machines[i].Edition <= sender.Edition || len(msg.Machines[i].Nodes) > len(storageServices) {
		return false
	}

	const maxNodeBytes = 64
	if slices.ContainsFunc(msg.Machines[i].Nodes, func(node string) bool { return len(node) > maxNodeBytes }) {
		return false
	}
	sender.Nodes, sender.Edition = msg.Machines[i].Nodes, msg.Machines[i].Edition
	return true
}

// Merge merges the machine list of another join server into the local list. The result reports
// whether the received list lacks changes that the local list has.
func (n *Network) Merge(theirs []Machine) (behind bool, err error) {
	err = n.updateIfChanged(func(s *state) bool { return s.merge(theirs, s.Control) })
	other := state{Machines: slices.Clone(theirs)}
	return other.merge(n.AllMachines(), other.Control), err
}

// DialJoinServer connects a joined machine to a named service of the join server that answers
// first.
func (n *Network) DialJoinServer(ctx context.Context, name string) (net.Conn, error) {
	var joinServers []ID
	for _, m := range n.Machines() {
		if m.JoinServer {
			joinServers = append(joinServers, m.ID)
		}
	}

	c, err := firstConn(ctx, joinServers, func(ctx context.Context, joinServer ID) (net.Conn, error) {
		c, _, err := greet(ctx, n.dialDirect, joinServer, hello{Open: name})
		return c, err
	})
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("cannot reach any NATS server of the cluster: %w", err)
	}
	return c, err
}

// checkGuest validates a join request that a join server has received.
func (s *state) checkGuest(a joinRequest) error {
	switch {
	case len(a.Services) == 0:
		return errors.New("this version of Hangar cannot join a cluster of separate processes: install the version that the cluster runs")
	case a.Cluster != "" && a.Cluster != s.Cluster:
		return errOtherCluster
	}
	return Part{Services: a.Services}.Validate()
}

var errOtherCluster = errors.New("this directory belongs to a different cluster: choose another directory")

// serviceList lists the services in p, without duplicates.
func (p Part) serviceList() []string {
	return slices.DeleteFunc([]string{Meta, Blocks, Gateway}, func(service string) bool { return !p.Runs(service) })
}
