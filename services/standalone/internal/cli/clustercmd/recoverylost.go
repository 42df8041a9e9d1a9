package clustercmd

import (
	"errors"
	"fmt"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// runWithoutMachine is a recovery with --lost, which needs a running server.
func (r *recoveryRun) runWithoutMachine(paths []string) error {
	if len(paths) > 0 {
		return command.UsageError(errors.New("--lost takes no PATH: recover the disks first"))
	}
	if err := r.lockOut(); err != nil {
		return err
	}
	return r.run()
}

// lockOut removes the machine that --lost names. No survey can tell that a machine is gone permanently,
// and only its removal lets another one host the control state in its place.
func (r *recoveryRun) lockOut() error {
	m, err := r.expendableMachine(r.lost)
	if err != nil {
		return err
	}
	plan := adminv2.RecoveryPlan{
		Findings: []string{"The disk of " + m.Name + " holds the secrets of all access keys. If it was stolen, rotate them: hangar key rotate KEY --keep 0."},
		Actions: []string{
			"Lock " + m.Name + " out permanently. It can join again only with an empty directory.",
			"Then plan a rebuild on the remaining machines.",
		},
	}
	if err := r.show(plan); err != nil || r.dryRun {
		return err
	}
	if err := r.c.Confirm(r.cmd, "Carry out this plan?"); err != nil {
		return err
	}

	if _, err := r.expendableMachine(m.ID); err != nil { // it may have returned during the question
		return err
	}
	removed, err := command.Fetch(r.c, r.cmd, adminclient.RemoveMachine(adminv2.MachineRemoval{Machine: m.ID, Lost: true}))
	if err != nil {
		return err
	}
	p := command.Warnings(r.cmd)
	p.Line(m.Name, " is locked out.")
	printUnreached(p, removed)

	// If the rebuild has to wait for a new machine, any later layout change drops the roles.
	_, err = stageRemoval(r.c, r.cmd, m)
	return errors.Join(err, p.Flush())
}

// expendableMachine looks a machine up, and fails if it answers or may have the only copy of a write.
func (r *recoveryRun) expendableMachine(name string) (m adminv2.Machine, err error) {
	found, err := command.Fetch(r.c, r.cmd, adminclient.ListMachines.With("machine", name))
	if err != nil {
		return m, err
	}

	m = found.Machines[0]
	switch {
	case m.Up:
		return m, fmt.Errorf("%s answers, and nothing was changed. If it was stolen, run: hangar machine remove %.16s --lost", m.Name, m.ID)
	case m.OnlyCopies > 0:
		return m, fmt.Errorf("%s has data that no running machine has, and nothing was changed: first run hangar recover without --lost", m.Name)
	}

	plan, err := command.Fetch(r.c, r.cmd, adminclient.PlanRecovery(r.request))
	if err == nil && plan.MayLackWrites {
		err = fmt.Errorf("%s may have writes that no running machine has, and nothing was changed: first complete hangar recover without --lost", m.Name)
	}
	return m, err
}
