package controlgroup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// retryInterval is the time between two attempts during the removal of a host.
const retryInterval = 500 * time.Millisecond

// errNotLeader means that the NATS server of another host leads the control group. The error text
// is part of the wire protocol.
var errNotLeader = errors.New("another machine decides that")

// leavingFor is how long a machine that is about to be removed is excluded from hosting the control
// state.
const leavingFor = time.Minute

// markLeaving records that a machine is about to be removed.
func (h *Host) markLeaving(id machines.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leaving = id
	h.leavingSince = time.Now()
}

// staying returns the cluster's machines, except for a machine that is about to be removed.
func (h *Host) staying() []machines.Machine {
	h.mu.Lock()
	leaving := h.leaving
	still := time.Since(h.leavingSince) < leavingFor
	h.mu.Unlock()
	return slices.DeleteFunc(h.net.Machines(), func(m machines.Machine) bool { return still && m.ID == leaving })
}

// Evacuate returns once a running machine can be removed without loss of the control state or its
// quorum.
func (h *Host) Evacuate(ctx context.Context, id machines.ID) (err error) {
	h.markLeaving(id)
	group := h.Group()
	if left := h.remainingHosts(group); 2*len(left) > len(group.Hosts) {
		up := h.net.Survey(ctx)
		for _, m := range h.staying() {
			if _, isUp := up[m.ID]; group.Has(m.ID) && !isUp {
				return fmt.Errorf("%s also hosts them, and is offline: wait until it is back", m.Name)
			}
		}
		return nil // the other hosts replace the machine after its removal: see replaceRemoved
	}

	for ; h.Group().Has(id); err = patience.Sleep(ctx, retryInterval) {
		if err != nil {
			return err
		}

		var all []error
		for _, host := range h.Group().Hosts {
			if err = h.send(ctx, host, evacuateService, id); err == nil {
				break
			}
			if err.Error() != errNotLeader.Error() {
				all = append(all, err)
			}
		}

		if ctx.Err() != nil {
			return fmt.Errorf("they have not moved to other machines yet: %w", errors.Join(append(all, ctx.Err())...))
		}
	}
	return nil
}

// evacuateHere takes one step towards a control group without the given machine. If the group has
// several NATS servers and the local server is not the leader, evacuateHere returns errNotLeader.
func (h *Host) evacuateHere(ctx context.Context, id machines.ID) error {
	h.changing.Lock()
	defer h.changing.Unlock()

	h.markLeaving(id)
	group := h.Group()
	if !group.Has(id) {
		return nil
	}
	if !group.Unclustered() {
		if srv := h.local(); srv == nil || !srv.Leads() {
			return errNotLeader
		}
		return h.replaceRemoved(ctx)
	}

	next := machines.Group{Edition: group.Edition + 1, Hosts: h.addHosts(ctx, nil)}
	if len(next.Hosts) == 0 {
		return errors.New("no other machine is online")
	}
	if len(next.Hosts) < groupSize {
		next.Hosts = next.Hosts[:1]
	}
	return h.move(ctx, next)
}

// replaceRemoved replaces hosts of a clustered control group that were removed or are about to be
// removed. Only the machine that runs the NATS leader acts. The replacement never costs the group
// its quorum or a committed change.
func (h *Host) replaceRemoved(ctx context.Context) error {
	group := h.Group()
	srv := h.local()
	if srv == nil || group.Unclustered() || !srv.Leads() {
		return nil
	}

	hosts := h.remainingHosts(group)
	switch {
	case len(hosts) == 0: // add a host before the last one leaves
		with := h.addHosts(ctx, group.Hosts)
		if len(with) == len(group.Hosts) {
			return errors.New("no other machine is online")
		}
		err := h.net.SetGroup(machines.Group{Edition: group.Edition + 1, FirstEdition: group.Generation(), Hosts: with})
		return errors.Join(errors.New("a new host has to receive the control state first"), err)
	case len(h.staying()) >= groupSize:
		hosts = h.addHosts(ctx, hosts)
	}

	leave := h.toExpel(srv, hosts)
	if len(leave) == 0 && slices.Equal(hosts, group.Hosts) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	for _, id := range leave {
		if err := h.checkCaughtUp(ctx, srv, hosts, group); err != nil {
			return err
		}
		if err := srv.Expel(ctx, id.String()); err != nil {
			return err
		}
	}

	if slices.Equal(hosts, group.Hosts) {
		return nil
	}
	return h.net.SetGroup(machines.Group{Edition: group.Edition + 1, FirstEdition: group.Generation(), Hosts: hosts})
}

// toExpel returns the machines that still have a NATS server in the Raft group, but are not in the
// given list of hosts. Removed machines come first: while a removed machine has a vote, a running
// server may still be needed for the quorum.
func (h *Host) toExpel(srv *natsServer, hosts []machines.ID) (gone []machines.ID) {
	var present []machines.ID
	for _, m := range h.net.AllMachines() {
		switch {
		case slices.Contains(hosts, m.ID) || len(srv.Members([]string{m.ID.String()})) == 0:
		case m.Removed:
			gone = append(gone, m.ID)
		default:
			present = append(present, m.ID)
		}
	}
	return append(gone, present...)
}

// remainingHosts returns the hosts of a control group that stay in the cluster.
func (h *Host) remainingHosts(group machines.Group) []machines.ID {
	all := h.staying()
	return slices.DeleteFunc(slices.Clone(group.Hosts), func(id machines.ID) bool {
		return !slices.ContainsFunc(all, func(m machines.Machine) bool { return m.ID == id })
	})
}

// checkCaughtUp returns nil if every member of the control group that is in the given list of hosts
// has an up-to-date replica, and a listed host leads the stream. A stream leader that is not in the
// list is asked to step down.
func (h *Host) checkCaughtUp(ctx context.Context, srv *natsServer, hosts []machines.ID, group machines.Group) error {
	nc, err := srv.Connect()
	if err != nil {
		return err
	}
	defer nc.Close()

	query, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()

	current, err := control.Keepers(query, nc)
	if err != nil {
		return err
	}

	for _, id := range hosts {
		if group.Has(id) && !slices.Contains(current, id.String()) {
			return errors.New("a host of the control state has to catch up first")
		}
	}

	if !slices.ContainsFunc(hosts, func(id machines.ID) bool { return id.String() == current[0] }) {
		return errors.Join(errors.New("another machine has to become the leader first"), control.StepDown(ctx, nc))
	}
	return nil
}

// CurrentReplicas returns the ids of the hosts that have an up-to-date replica of the control
// state. The survey lists the machines that are online, and conn is a NATS connection.
func (h *Host) CurrentReplicas(ctx context.Context, conn *rpc.Conn, group machines.Group, up machines.Survey) (ids []string) {
	for _, id := range group.Hosts {
		if _, isUp := up[id]; isUp {
			ids = append(ids, id.String())
		}
	}
	if len(ids) < groupSize { // no failure is tolerated anyway
		return ids
	}
	ids, err := queryReplicas(ctx, conn)
	if err != nil {
		h.t.Logger.DebugContext(ctx, "the replicas of the control state are not known", "error", err)
	}
	return ids
}

// queryReplicas asks the leader of the control state for the names of its up-to-date replicas.
func queryReplicas(ctx context.Context, conn *rpc.Conn) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return control.Keepers(ctx, conn.NATS())
}
