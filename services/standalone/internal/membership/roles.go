package membership

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Parts of the message that a machine prints after its join.
const (
	joinedIn    = "This machine has joined the cluster in zone "
	gatewayOnly = ". It serves clients and stores no objects."
)

// Runs reports whether this machine runs a service.
func (m *Member) Runs(service string) bool {
	part, _ := m.net.Part()
	return part.Runs(service)
}

// ProposeRoles stages layout roles for the services of a machine that has just joined. Once the
// roles have been staged, even by an earlier run of the process, ProposeRoles does nothing.
func (m *Member) ProposeRoles(ctx context.Context, adm *admin.Service, all []catalog.Role) error {
	part, unproposed := m.net.Part()
	if !unproposed {
		return nil
	}

	var roles []catalog.Role
	for _, r := range all {
		r.Witness = part.Witness && r.Service == machines.Blocks
		if part.Runs(r.Service) {
			roles = append(roles, r)
		}
	}

	if err := adm.Propose(ctx, roles); err != nil {
		return err
	}
	m.justJoined = true
	return m.net.MarkProposed()
}

// Welcome returns the next steps for the operator if this run of the process has proposed the
// machine's roles, and "" otherwise.
func (m *Member) Welcome() string {
	if !m.justJoined {
		return ""
	}

	hangar := "hangar --data " + shell.Path(m.o.Dir)
	next := joinedIn + m.o.Zone
	if !m.Runs(machines.Meta) && !m.Runs(machines.Blocks) {
		return next + gatewayOnly
	}

	next += fmt.Sprintf(", and stores nothing yet. Its role is staged. To review it: %s layout preview. To apply it: %s layout apply", hangar, hangar)
	if part, _ := m.net.Part(); !part.Witness && m.local.Mirror.View().Copies() == 1 {
		next += fmt.Sprintf("\nThe replication factor is 1, so data on this machine will have no other replica. To add replicas, first run: %s layout config --copies %d",
			hangar, min(len(m.net.Machines()), 3))
	}
	return next
}
