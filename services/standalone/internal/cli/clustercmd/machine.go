package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func machineCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "machine", GroupID: "cluster", Short: "List and remove machines of the cluster",
		Long: `List or decommission the machines that have joined the cluster. To add a machine,
use hangar invite.`,
		Example: "  hangar machine list\n  hangar machine remove attic",
	}
	cmd.AddCommand(machineListCommand(c), machineRemoveCommand(c))
	return cmd
}

func machineListCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the machines and their roles", Args: cobra.NoArgs,
		Example: "  hangar machine list",
		RunE: command.Runs(c, adminclient.ListMachines, func(p *terminal.Page, l adminv2.Machines) {
			t := terminal.NewTable("NAME", "ZONE", "ID", "STATE", "STORES")
			for _, m := range l.Machines {
				t.Row(m.Name, m.Zone, command.ShortID(m.ID), machineState(m), machineDuties(m))
			}
			p.Table(t)
		}),
	}
}

func machineState(m adminv2.Machine) terminal.Cell {
	switch {
	case m.Joining:
		return terminal.Warn("joining")
	case m.Up && m.Starting:
		return terminal.Warn("starting")
	case m.Here:
		return terminal.Good("here")
	case m.Up:
		return terminal.Good("up")
	}
	return terminal.Warn("offline")
}

// machineDuties describes the data and the control state that a machine stores.
func machineDuties(m adminv2.Machine) string {
	var all []string
	switch {
	case m.OnlyCopies > 0 && m.OnlyCopies == m.Partitions:
		all = append(all, "data with no other replica")
	case m.OnlyCopies > 0:
		all = append(all, fmt.Sprintf("data, %d %% of it with no other replica", max(100*m.OnlyCopies/m.Partitions, 1)))
	case m.Witness:
		all = append(all, "as the witness: metadata, and data that another machine still lacks")
	case m.Partitions > 0:
		all = append(all, "replicated data")
	case m.Needed:
		all = append(all, "data that is being moved")
	}

	if m.Control {
		all = append(all, "buckets, keys and layout")
	}
	return cmp.Or(strings.Join(all, "; "), "-")
}

func machineRemoveCommand(c *command.CLI) *cobra.Command {
	var lost, giveUp bool
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Decommission a machine", Args: cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteArgs(false, machineNames),
		Long: `Decommission a machine. Its data is first copied to the other machines, while the
cluster keeps serving. When the command ends, the machine can be switched off and
erased, and the others refuse its connections. If the command is interrupted, repeat
it.

For a machine that has died, run hangar recover --lost NAME instead.

With --lost, this command locks a machine out at once, even one that still answers,
such as a stolen one. Its data is then copied from the remaining replicas. If one of
two machines is lost, the other continues alone with a replication factor of 1.

Staged layout changes are applied in the same step.`,
		Example: "  hangar machine remove attic",
		RunE: func(cmd *cobra.Command, args []string) error {
			if giveUp && !lost {
				return command.UsageError(errors.New("--give-up requires --lost"))
			}

			l, err := command.Fetch(c, cmd, adminclient.ListMachines.With("machine", args[0]))
			if err != nil {
				return err
			}

			m := l.Machines[0]
			switch {
			case m.Here:
				return fmt.Errorf("%s is this machine: run the command on another machine, or pass --endpoint and --token of another machine", m.Name)
			case m.Relay != "" && !giveUp && lost:
				return fmt.Errorf("%s is still running, and nothing was changed. %s. To lock it out anyway, add --give-up", m.Name, m.Relay)
			case m.Relay != "" && !giveUp:
				return fmt.Errorf("nothing was changed: %s. Then repeat this command", m.Relay)
			case lost:
				return removeLostMachine(c, cmd, m, giveUp)
			}
			return removeMachine(c, cmd, m)
		},
	}

	cmd.Flags().BoolVar(&lost, "lost", false, "lock the machine out at once, for example because it was stolen")
	cmd.Flags().BoolVar(&giveUp, "give-up", false, "with --lost: lock it out even if it has the only replica of some data, or the only reachable port")
	return c.Dangerous(cmd)
}

// machineNames returns shell completions for the names of the other machines.
func machineNames(c *command.CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	l, err := command.Fetch(c, cmd, adminclient.ListMachines)
	for _, m := range l.Machines {
		if !m.Here {
			out = append(out, cobra.CompletionWithDesc(m.Name, "in zone "+m.Zone))
		}
	}
	return out, err
}

// removeMachine decommissions a machine, by moving its data to the other machines and then removing
// the machine from the cluster.
func removeMachine(c *command.CLI, cmd *cobra.Command, m adminv2.Machine) error {
	if _, err := awaitLayout(c, cmd, 0); err != nil { // an earlier attempt may still be moving data
		return err
	}

	back, err := stageRemoval(c, cmd, m)
	if err != nil {
		return err
	}

	question := fmt.Sprintf("Permanently remove %s from the cluster?", m.Name)
	if len(back) > 0 {
		version, revision, err := previewRemoval(c, cmd)
		if err == nil {
			err = c.Confirm(cmd, question)
		}
		if err != nil {
			return undoRemoval(c, cmd, back, err)
		}

		_, err = c.Call(cmd, adminclient.ApplyClusterLayout(at(version)).IfUnchanged(revision).Request)
		if adminclient.HasStatus(err, http.StatusPreconditionFailed) { // or the other change would include the removal
			return undoRemoval(c, cmd, back, err)
		}
		if err != nil {
			return err
		}

		if _, err := awaitLayout(c, cmd, version); err != nil {
			return err
		}
	} else if err := c.Confirm(cmd, question); err != nil {
		return err
	}

	for m.Needed = true; m.Needed; { // wait until the cluster no longer needs the machine
		l, err := command.Fetch(c, cmd, adminclient.ListMachines.With("machine", m.ID))
		if err != nil {
			return err
		}
		if m = l.Machines[0]; m.Needed {
			if err := patience.Sleep(cmd.Context(), time.Second); err != nil {
				return err
			}
		}
	}

	return command.Run(c, cmd, adminclient.RemoveMachine(adminv2.MachineRemoval{Machine: m.ID}), func(p *terminal.Page, r adminv2.RemovedMachine) {
		p.Line(m.Name, " is no longer needed: ", terminal.Good("it may be switched off and erased"), ".")
		printUnreached(p, r)
	})
}

// stageRemoval stages the removal of a machine's nodes from the layout. The result holds the nodes'
// current roles, with which the caller can undo the staged removal. The result is empty if there is
// no data to move.
func stageRemoval(c *command.CLI, cmd *cobra.Command, m adminv2.Machine) (back []adminv2.RoleChange, err error) {
	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return nil, err
	}

	var out []adminv2.RoleChange
	for _, id := range m.Nodes {
		for _, r := range l.Roles {
			if command.FullID(r.ID) == command.FullID(id) && r.Capacity != nil {
				back = append(back, adminv2.RoleChange{ID: id, Zone: &r.Zone, Capacity: r.Capacity, Tags: r.Tags, Service: r.Service})
			}
		}
		out = append(out, adminv2.RoleChange{ID: id, Remove: new(true)}) // also drops a role that is only staged
	}

	if len(out) == 0 {
		return nil, nil
	}
	_, err = c.Call(cmd, adminclient.UpdateClusterLayout(adminv2.LayoutUpdate{Roles: out}).Request)
	return back, err
}

// undoRemoval stages the roles that stageRemoval returned, and returns the reason for doing so.
func undoRemoval(c *command.CLI, cmd *cobra.Command, back []adminv2.RoleChange, reason error) error {
	_, err := c.Call(cmd, adminclient.UpdateClusterLayout(adminv2.LayoutUpdate{Roles: back}).Request)
	return errors.Join(reason, err)
}

// previewRemoval prints a preview of the staged changes, and returns the new layout version and the
// revision of the preview.
func previewRemoval(c *command.CLI, cmd *cobra.Command) (version uint64, revision string, err error) {
	a, preview, err := fetchPreview(c, cmd, 0)
	if err != nil {
		return 0, "", fmt.Errorf("%w. If too few machines would be left, add one first (hangar invite), or lower the replication factor (hangar layout config --copies)", err)
	}
	return preview.NewLayout.Version, confirmedRevision(cmd, a.Revision), printPreview(cmd, preview)
}

// removeLostMachine revokes a machine's access to the cluster at once, and then re-replicates the
// machine's data if enough machines remain.
func removeLostMachine(c *command.CLI, cmd *cobra.Command, m adminv2.Machine, giveUp bool) error {
	page := command.Warnings(cmd)
	switch {
	case m.OnlyCopies > 0 && giveUp:
		page.Line(fmt.Sprintf("%d of %d partitions of %s have no other replica: they are lost.", m.OnlyCopies, m.Partitions, m.Name))
	case m.OnlyCopies > 0:
		return fmt.Errorf("%d of %d partitions of %s are on no other machine that is up. Bring it or the others back online. If they are permanently lost, pass --give-up", m.OnlyCopies, m.Partitions, m.Name)
	case m.Partitions > 0:
		page.Line("All data that ", m.Name, " stores is also on other machines, but is missing one replica until the machine is replaced.")
	}

	page.Line("Its disk holds the secrets of all access keys. If it was stolen, rotate them: hangar key rotate.")
	if err := page.Flush(); err != nil {
		return err
	}
	if err := c.Confirm(cmd, fmt.Sprintf("Lock %s out permanently?", m.Name)); err != nil {
		return err
	}

	order := adminv2.MachineRemoval{Machine: m.ID, Lost: true, GiveUp: giveUp}
	err := command.Run(c, cmd, adminclient.RemoveMachine(order), func(p *terminal.Page, r adminv2.RemovedMachine) {
		p.Line(m.Name, " is ", terminal.Good("locked out"), ".")
		printUnreached(p, r)
	})
	switch {
	case err != nil:
		return err
	case m.OnlyCopies > 0:
		return command.PartialError(errors.New("the store lacks the data that only this machine had. Next, run: hangar recover"))
	}
	return replaceMachine(c, cmd, m, order)
}

// replaceMachine applies a layout without a machine that has lost its access to the cluster.
func replaceMachine(c *command.CLI, cmd *cobra.Command, m adminv2.Machine, order adminv2.MachineRemoval) error {
	if back, err := stageRemoval(c, cmd, m); err != nil || len(back) == 0 {
		return err
	}

	version, revision, err := previewRemoval(c, cmd)
	question := "Copy its data to the remaining machines?"
	if err != nil {
		reduced, failed := stageSingleCopy(c, cmd)
		if failed != nil {
			return failed
		}
		if reduced {
			question = "Continue with a replication factor of 1 until another machine joins?"
			version, revision, err = previewRemoval(c, cmd)
		}
	}

	if err != nil { // the command has succeeded anyway: the machine is locked out
		fmt.Fprintf(cmd.ErrOrStderr(), "The data of %s is missing one replica for now: %v. Then run: hangar layout apply\n", m.Name, err)
		return nil
	}
	if err := c.Confirm(cmd, question); err != nil {
		return err
	}
	if _, err := c.Call(cmd, adminclient.ApplyClusterLayout(at(version)).IfUnchanged(revision).Request); err != nil {
		return err
	}

	// Repeating the removal stops the new layout change from waiting for the machine.
	if _, err := c.Call(cmd, adminclient.RemoveMachine(order).Request); err != nil {
		return err
	}
	if c.JSON() {
		_, err := awaitLayout(c, cmd, version)
		return err
	}
	return watchLayout(c, cmd, version)
}

// stageSingleCopy stages a replication factor of 1 if only one of two fully replicated machines is
// left. A replication factor of 2 needs both machines, so the store would be unavailable until
// another machine joins.
func stageSingleCopy(c *command.CLI, cmd *cobra.Command) (staged bool, err error) {
	s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
	if err != nil || s.Overview == nil {
		return false, err
	}

	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return false, err
	}

	holders := slices.DeleteFunc(s.Overview.Machines, func(m adminv2.Machine) bool { return !m.Needed })
	if len(holders) != 1 || l.Change != nil || l.Parameters == nil || l.Parameters.Copies != 2 || l.Parameters.MetadataCopies > 2 {
		return false, nil
	}

	parameters := adminv2.LayoutParameters{Copies: 1, ZoneRedundancy: new(adminv2.ZoneRedundancy(0))}
	_, err = c.Call(cmd, adminclient.UpdateClusterLayout(adminv2.LayoutUpdate{Parameters: &parameters}).Request)
	return err == nil, err
}

func printUnreached(p *terminal.Page, r adminv2.RemovedMachine) {
	if len(r.Unheard) > 0 {
		p.Line(terminal.Warn("Unreachable: " + strings.Join(r.Unheard, ", ") + ". They lock it out as soon as they reach one of the other machines."))
	}
}
