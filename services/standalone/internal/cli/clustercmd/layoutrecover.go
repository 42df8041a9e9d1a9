package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/bucketcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func layoutRecover(c *command.CLI) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild the store in place after most replicas are permanently lost", Args: cobra.NoArgs,
		Long: `Give up the disks and machines that are down, after more are lost than a quorum
allows. The command shows what survives, asks, rebuilds from the surviving replicas,
and lists the lost objects. It exits with 6 if there are any. Staged changes, such
as the roles of new nodes, are applied with it.

Writes that only the lost nodes had are missing, and objects that were deleted just
before the loss may reappear. This is one step of hangar recover, which also merges
the data of nodes that return.`,
		Example: "  hangar layout recover --dry-run\n  hangar layout recover",
		RunE:    func(cmd *cobra.Command, _ []string) error { return recoverLayout(c, cmd, dryRun) },
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what survives")
	return c.Dangerous(cmd)
}

func recoverLayout(c *command.CLI, cmd *cobra.Command, dryRun bool) error {
	r, err := showSurvival(c, cmd)
	switch {
	case err != nil:
		return err
	case !r.Needed:
		return recoverCorruptRows(c, cmd, dryRun)
	case r.Obstacle != "":
		return fmt.Errorf("%s. Stage the roles of new nodes first, or use hangar disk replace --give-up with new disks", r.Obstacle)
	}

	fmt.Fprintf(cmd.ErrOrStderr(), "The replication factor will be %d for blocks and %d for metadata.\n", r.Blocks.Copies, r.Metadata.Copies)
	if dryRun {
		return c.Print(cmd, r, func(p *terminal.Page) { p.Line("Nothing was changed.") })
	}
	if err := c.Confirm(cmd, "Give these nodes up permanently, and rebuild from the others?"); err != nil {
		return err
	}

	var order adminv2.RecoveryOrder
	for _, n := range r.Down {
		order.GiveUp = append(order.GiveUp, n.ID)
	}
	if r, err = command.Fetch(c, cmd, adminclient.RecoverClusterLayout(order)); err != nil {
		return err
	}
	if err := awaitRecovery(c, cmd, r.Version); err != nil {
		return err
	}
	return reportRecovery(c, cmd, r)
}

// recoverCorruptRows lets a layout change continue after rows have lost their quorum to corruption.
func recoverCorruptRows(c *command.CLI, cmd *cobra.Command, dryRun bool) error {
	var plan adminv2.RecoveryPlan
	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err == nil && l.Change != nil {
		plan, err = command.Fetch(c, cmd, adminclient.PlanRecovery(adminv2.RecoveryRequest{}))
	}

	switch {
	case err != nil: // not wrapped, so that the exit code stays 1 with restricted tokens
		return errors.New("every partition has a quorum, but the check for corrupt rows has failed: " + err.Error())
	case plan.Step == adminv2.StepWait:
		return errors.New("every partition has a quorum, but a layout change has not finished, and may still meet corrupt rows. To follow it, run: hangar recover")
	case !plan.GivesUpRows:
		return errors.New("nothing to recover: every partition has a quorum. For any other failure, run: hangar recover")
	}

	run := recoveryRun{c: c, cmd: cmd}
	if err := run.show(plan); err != nil || dryRun {
		return err
	}
	if err := run.rebuild(plan); err != nil {
		return err
	}
	if err := awaitRecovery(c, cmd, l.Version); err != nil {
		return err
	}
	return command.PartialError(errors.New("the store is rebuilt, but writes may be missing. Next, run: hangar recover"))
}

// awaitRecovery waits for the rebuild. A server with several disks may follow it with a change of its own.
func awaitRecovery(c *command.CLI, cmd *cobra.Command, version uint64) error {
	_, err := awaitLayout(c, cmd, version)
	if !errors.Is(err, errSuperseded) {
		return err
	}

	l, failed := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if failed != nil || l.Change == nil {
		return cmp.Or(failed, err)
	}
	return awaitRecovery(c, cmd, l.Version)
}

func reportRecovery(c *command.CLI, cmd *cobra.Command, r adminv2.Recovery) error {
	lost, err := bucketcmd.FetchLost(c, cmd, "")
	if err != nil {
		return fmt.Errorf("the store is rebuilt, but hangar object lost has failed: %w", err)
	}

	err = c.Print(cmd, lost, func(p *terminal.Page) {
		p.Line("The store is rebuilt.")
		if len(lost.Objects) > 0 || len(r.Behind) == 0 {
			bucketcmd.PrintLost(p, lost, false)
		}
		if r.Metadata.Uncertain > 0 {
			p.Line(terminal.Warn("Warning"), ": writes that only the lost nodes had are missing, and cannot be listed. If a disk or machine returns, run: hangar recover")
		}
	})
	switch {
	case err != nil:
		return err
	case len(lost.Errors) > 0:
		return command.PartialError(errors.New("the list may be incomplete: " + strings.Join(lost.Errors, "; ")))
	case r.Metadata.Lost > 0:
		return command.PartialError(fmt.Errorf("the objects of %d metadata partitions are gone, and not in this list: restore a backup", r.Metadata.Lost))
	case len(lost.Objects) > 0:
		return command.PartialError(errors.New("some objects are lost"))
	case len(r.Behind) > 0:
		return command.PartialError(errors.New(strings.Join(r.Behind, " ") + " If a disk or machine returns, run: hangar recover"))
	}
	return nil
}

// showSurvival prints the effect of giving up the nodes that are down, if a quorum is lost.
func showSurvival(c *command.CLI, cmd *cobra.Command) (adminv2.Recovery, error) {
	r, err := command.Fetch(c, cmd, adminclient.RecoverClusterLayout(adminv2.RecoveryOrder{}))
	if err != nil || !r.Needed {
		return r, err
	}

	p := command.Warnings(cmd)
	nodes := terminal.NewTable("DOWN", "SERVICE", "ZONE", "DISK")
	for _, n := range r.Down {
		nodes.Row(fmt.Sprintf("%.16s", n.ID), n.Service, n.Zone, n.Disk)
	}
	p.List(nodes, "")
	p.Line()

	partitions := terminal.NewTable("PARTITIONS", ">COMPLETE", ">MAY BE OUTDATED", ">LOST")
	partitions.Row("metadata", fmt.Sprint(r.Metadata.Complete), fmt.Sprint(r.Metadata.Uncertain), fmt.Sprint(r.Metadata.Lost))
	partitions.Row("blocks", fmt.Sprint(r.Blocks.Complete), fmt.Sprint(r.Blocks.Uncertain), fmt.Sprint(r.Blocks.Lost))
	p.List(partitions, "")
	p.Line()

	if r.Metadata.Uncertain > 0 {
		p.Line("Writes and deletions that had reached only these nodes are undone, and cannot be listed.")
	}
	for _, text := range r.Behind {
		p.Line(terminal.Warn("Warning"), ": ", text)
	}
	if r.Blocks.Uncertain+r.Blocks.Lost > 0 {
		p.Line("Objects that have lost blocks are listed after the rebuild.")
	}
	if r.Metadata.Lost > 0 {
		err = showOrphans(c, cmd, p)
	}
	return r, errors.Join(err, p.Flush())
}

// showOrphans names the objects that lose their metadata. That is possible only before the recovery.
func showOrphans(c *command.CLI, cmd *cobra.Command, p *terminal.Page) error {
	orphans, err := bucketcmd.FetchLost(c, cmd, "orphaned")
	if err != nil {
		return err
	}

	p.Line("The objects of lost metadata partitions vanish. Surviving blocks name these, so save the list now:")
	t := terminal.NewTable("BUCKET", "KEY")
	for _, o := range orphans.Objects {
		t.Row(o.Bucket, o.Key)
	}
	p.List(t, "None can be named.")
	warnIncomplete(p, orphans)
	return nil
}

func warnIncomplete(p *terminal.Page, list adminv2.LostObjects) {
	for _, reason := range list.Errors {
		p.Line(terminal.Warn("Warning"), ": the list may be incomplete: ", reason)
	}
}

// giveUpDisk runs the recovery with a new disk in place of a lost one. The flag --give-up accepts lost
// objects, so they do not change the exit code, and only a terminal is asked about lost metadata.
func giveUpDisk(c *command.CLI, cmd *cobra.Command, change adminv2.DiskUpdate) error {
	if err := makeAbsolute(&change); err != nil {
		return err
	}

	r, err := showSurvival(c, cmd)
	if _, refused := errors.AsType[*adminclient.Error](err); refused { // for example, for a restricted token
		fmt.Fprintln(cmd.ErrOrStderr(), "The server cannot show what survives:", terminal.Clean(err.Error()))
	} else if err != nil {
		return err
	}
	if r.Metadata.Uncertain+r.Metadata.Lost > 0 && terminal.Is(cmd.InOrStdin()) {
		if err := c.Confirm(cmd, "Give "+change.Remove+" up permanently?"); err != nil {
			return err
		}
	}

	state, err := command.Fetch(c, cmd, adminclient.UpdateDisks(change))
	if err != nil {
		return err
	}
	if len(state.Offline) > 0 {
		return c.Print(cmd, state, func(p *terminal.Page) {
			p.Line("The replacement is recorded. The rebuild waits until these disks are back or replaced too: ", strings.Join(state.Offline, ", "))
		})
	}
	if err := updateDisks(c, cmd, adminv2.DiskUpdate{}); err != nil {
		return err
	}

	p := command.Warnings(cmd)
	lost, err := bucketcmd.FetchLost(c, cmd, "")
	if err != nil {
		lost.Errors = append(lost.Errors, err.Error())
	}
	bucketcmd.PrintLost(p, lost, false)
	warnIncomplete(p, lost)
	return p.Flush()
}
