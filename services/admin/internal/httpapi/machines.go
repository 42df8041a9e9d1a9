package httpapi

import (
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

func inviteMachine(c call, in adminv2.Invite) (adminv2.Invitation, error) {
	line, err := c.s.ops.Machines.Members.Invite(c.ctx, in.Addresses)
	return adminv2.Invitation{Line: line}, err
}

func listMachines(c call) (adminv2.Machines, error) {
	all, err := c.s.ops.Machines.List(c.ctx, c.Query(ofMachine.Name))
	if err != nil {
		return adminv2.Machines{}, err
	}
	out := adminv2.Machines{Machines: make([]adminv2.Machine, 0, len(all))}
	for _, m := range all {
		out.Machines = append(out.Machines, m.Describe())
	}
	return out, nil
}

func removeMachine(c call, in adminv2.MachineRemoval) (adminv2.RemovedMachine, error) {
	out, err := c.s.ops.Machines.RemoveMachine(c.ctx, in)
	out.Unheard = wire.NonNil(out.Unheard)
	return out, err
}

func updateDisks(c call, in adminv2.DiskUpdate) (none adminv2.DiskUpdateState, _ error) {
	if update := c.s.ops.Machines.UpdateDisks; update != nil {
		state, err := update(c.ctx, in)
		if err == nil && state.Done {
			c.s.ops.Loss.RefreshReports(c.ctx) // the copy may have found corrupt blocks
		}
		return state, err
	}
	if in != (adminv2.DiskUpdate{}) {
		return none, fault.New(fault.Invalid, "this server has one data directory: start it with --disks first")
	}
	return adminv2.DiskUpdateState{Done: true}, nil // no change can be pending
}
