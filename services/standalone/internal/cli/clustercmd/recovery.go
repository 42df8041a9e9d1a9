package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/bucketcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// stallTimeout is how long hangar recover waits for a step that makes no progress.
const stallTimeout = 3 * time.Minute

// recoveryRun is one run of hangar recover.
type recoveryRun struct {
	c       *command.CLI
	cmd     *cobra.Command
	offline func(cmd *cobra.Command, paths []string, dryRun bool) (handled bool, err error)

	request                              adminv2.RecoveryRequest
	dryRun, revive, acceptLoss, readOnly bool
	lost                                 string
	consented                            []string // the unused digests of --plan

	conflictChoices

	result recoveryResult
	shown  []string // the findings of the previous plan
	// provisional is set in a dry run if the merge of the control state would change that of the objects.
	provisional bool
}

// recoveryResult is the output of hangar recover.
type recoveryResult struct {
	// Merged counts the differences to returned disks and machines, by action.
	Merged     map[string]int       `json:"merged"`
	Conflicts  []adminv2.MergeItem  `json:"conflicts,omitempty"`
	Lost       []adminv2.LostObject `json:"lost"`
	Unresolved []string             `json:"unresolved"`
}

// RecoverCommand returns hangar recover. It first calls offline, which reports whether the next step was
// one that needs no running server.
func RecoverCommand(c *command.CLI, offline func(cmd *cobra.Command, paths []string, dryRun bool) (handled bool, err error)) *cobra.Command {
	r := &recoveryRun{c: c, offline: offline}
	r.cmd = &cobra.Command{
		Use: "recover [PATH...]", GroupID: "cluster", Short: "Get back everything that survived a failure",
		Long: `Survey the disks, machines and control state, show a plan, ask, and carry it out.
The command rebuilds the store without the disks and machines that are down, fills
their replacements, and merges the data of any that have returned. It never removes
one that answers. Run it again after an interruption, and whenever something returns.

Each PATH is a new or returned disk at a path that the server does not know. Data
that may have been deleted, or that both sides have written, is listed as a conflict
and kept on the returned disk until you use --select, --revive or --accept-loss.
The exit code is 6 while conflicts are open, objects are lost or writes may be missing.`,
		Example:           "  hangar recover --dry-run\n  hangar recover\n  hangar recover /mnt/old-disk\n  hangar recover --lost attic",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		RunE: func(_ *cobra.Command, args []string) error {
			err := r.start(args)
			if adminclient.HasStatus(err, http.StatusServiceUnavailable) { // a node can stop during any step
				return fmt.Errorf("the command did not finish, and is safe to repeat: %w", err)
			}
			return err
		},
	}

	flags := r.cmd.Flags()
	flags.BoolVar(&r.dryRun, "dry-run", false, "only show the plan")
	flags.BoolVar(&r.revive, "revive", false, "restore all listed versions that may have been deleted; with --yes, it needs --plan")
	flags.BoolVar(&r.acceptLoss, "accept-loss", false, "stop waiting for data that has not returned, and drop open conflicts; with --yes, dropping them needs --plan")
	flags.BoolVar(&r.request.FreeSpace, "free-space", false, "free the blocks of deleted versions, although missing writes may need them")
	flags.BoolVar(&r.readOnly, "read-only", false, "only make the surviving data readable, for a backup")
	flags.StringSliceVar(&r.consented, "plan", nil, "confirm the plan with this `digest`, which --dry-run shows, and refuse any other")
	flags.StringVar(&r.lost, "lost", "", "first lock out this joined `machine`, which is gone permanently")
	r.addConflictFlags()
	r.cmd.MarkFlagsMutuallyExclusive("read-only", "lost")
	r.cmd.MarkFlagsMutuallyExclusive("read-only", "dry-run")
	r.cmd.MarkFlagsMutuallyExclusive("read-only", "plan")
	r.cmd.MarkFlagsMutuallyExclusive("read-only", "free-space")
	return c.Dangerous(r.cmd)
}

// start selects the kind of recovery, and carries it out.
func (r *recoveryRun) start(paths []string) error {
	if err := r.checkConflictFlags(); err != nil {
		return err
	}
	if r.lost != "" {
		return r.runWithoutMachine(paths)
	}
	for _, path := range paths {
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		r.request.Disks = append(r.request.Disks, absolute)
	}

	if handled, err := r.offline(r.cmd, r.request.Disks, r.dryRun); handled || err != nil {
		return err
	}
	if r.readOnly {
		return askAndRescue(r.c, r.cmd)
	}
	return r.run()
}

func (r *recoveryRun) run() error {
	r.result = recoveryResult{Merged: map[string]int{}, Lost: []adminv2.LostObject{}, Unresolved: []string{}}
	r.request.AcceptLoss = r.acceptLoss

	applied := map[string]bool{}
	merged := false
	var openControl []string
	for {
		plan, err := r.nextPlan()
		if err != nil {
			return err
		}
		if plan.Step == adminv2.StepMerge && merged {
			plan.Actions = nil
		}
		if err := r.show(plan); err != nil {
			return err
		}

		if !merged {
			if openControl, err = r.mergeControl(plan); err != nil {
				return err
			}
		}
		plan.Unresolved = append(plan.Unresolved, openControl...)

		// A failing disk gets new nodes each time, so only its actions repeat.
		actions := strings.Join(plan.Actions, " ")
		if plan.GivesUpRows {
			actions = plan.ID
		}
		switch {
		case plan.Step == adminv2.StepControl && (r.lost == "" || !r.dryRun): // the lockout would move the control state
			return errors.New("most hosts of buckets, keys and layout are down. Start every machine that still works. " +
				"If that is not enough, stop Hangar on this machine only, and run: hangar --data " + shell.Path(cmp.Or(r.c.Dir(), "DIR")) + " recover")
		case plan.Step == adminv2.StepMerge && !merged:
			merged = true
			err = r.confirmAndMerge(plan)
		case r.download != "":
			return errors.New("nothing was saved, because no merge is due. If there is a plan above, first run hangar recover")
		case r.dryRun:
		case plan.Step != adminv2.StepRebuild && plan.Step != adminv2.StepFreeSpace:
			return r.finish(plan)
		case applied[actions]:
			return errors.New("this step was taken before, so a disk or machine keeps failing. Disconnect it, and run hangar recover again")
		default:
			applied[actions] = true
			merged = false
			err = r.rebuild(plan)
		}

		if err != nil {
			return err
		}
		if r.dryRun {
			return r.c.Print(r.cmd, plan, func(p *terminal.Page) {
				printUnresolved(p, plan.Unresolved)
				p.Line("Nothing was changed.")
				if plan.ID != "" {
					p.Line("To confirm exactly this plan, replace --dry-run with --plan ", plan.ID)
				}
			})
		}
	}
}

// nextPlan shows the progress until the server has a step other than waiting. Each poll is a new survey,
// so a further failure is noticed.
func (r *recoveryRun) nextPlan() (plan adminv2.RecoveryPlan, err error) {
	progress := terminal.NewProgress(r.cmd.ErrOrStderr())
	defer func() { err = errors.Join(err, progress.Clear()) }()

	poll := patience.NewBackoff(100*time.Millisecond, 2*time.Second)
	last := ""
	moved := time.Now()
	for {
		plan, err = command.Fetch(r.c, r.cmd, adminclient.PlanRecovery(r.request))
		if err != nil || plan.Step != adminv2.StepWait {
			return plan, err
		}
		l, err := command.Fetch(r.c, r.cmd, adminclient.GetClusterLayout)
		if err != nil {
			return plan, err
		}

		state := "Waiting for disks, machines and repairs\n"
		text := state
		if l.Change != nil {
			text = changeText(l.Change, progress.Live(), time.Since(moved) > heldAfter)
			for _, s := range l.Change.Services {
				state += fmt.Sprintln(l.Version, s.Phase, s.PartitionsDone, s.ItemsDone, s.BytesDone)
			}
		}
		if state != last {
			last = state
			moved = time.Now()
		}

		if r.dryRun || time.Since(moved) > stallTimeout {
			plan.Findings = append(plan.Findings, strings.Split(strings.TrimSpace(text), "\n")...)
			plan.Unresolved = append(plan.Unresolved, "a start or rebuild has not finished, and continues in the background. Run hangar recover again")
			return plan, nil
		}
		if err := cmp.Or(progress.Show(text), poll.Sleep(r.cmd.Context())); err != nil {
			return plan, err
		}
	}
}

func (r *recoveryRun) show(plan adminv2.RecoveryPlan) (err error) {
	p := command.Warnings(r.cmd)
	for _, finding := range plan.Findings {
		if len(plan.Actions) > 0 || !slices.Contains(r.shown, finding) {
			p.Line(finding)
		}
	}
	r.shown = plan.Findings
	if plan.LosesNames {
		err = showOrphans(r.c, r.cmd, p)
	}
	if len(plan.Actions) > 0 {
		p.Line("Plan:")
	}
	for _, action := range plan.Actions {
		p.Line("  ", action)
	}
	return errors.Join(err, p.Flush())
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
	for _, reason := range orphans.Errors {
		p.Line(terminal.Warn("Warning"), ": the list may be incomplete: ", reason)
	}
	return nil
}

// confirm gets consent to the plan with a digest. While a digest of --plan is unused, no other plan is
// accepted, even with --yes.
func (r *recoveryRun) confirm(digest, question string) error {
	if i := slices.Index(r.consented, digest); i >= 0 {
		r.consented = slices.Delete(r.consented, i, i+1)
		return nil
	}
	if len(r.consented) > 0 {
		return fmt.Errorf("the plan above was not carried out, because --plan does not name it. To confirm it, add --plan %s", digest)
	}
	return r.c.Confirm(r.cmd, question)
}

func (r *recoveryRun) rebuild(plan adminv2.RecoveryPlan) error {
	if err := r.confirm(plan.ID, "Carry out this plan?"); err != nil {
		return err
	}
	request := r.request
	request.ID = plan.ID
	_, err := command.Fetch(r.c, r.cmd, adminclient.ApplyRecovery(request))
	return err
}

// confirmAndMerge gets consent to the end of the recovery, if the plan accepts a loss, and merges.
func (r *recoveryRun) confirmAndMerge(plan adminv2.RecoveryPlan) error {
	if plan.ID != "" && !r.dryRun {
		if err := r.confirm(plan.ID, "Accept the loss of all data that no attached disk or machine has intact?"); err != nil {
			return err
		}
	}
	return r.merge(plan.ID)
}

// setVariable sets a worker variable. A node that fails keeps its warning, so only a complete failure is
// an error.
func (r *recoveryRun) setVariable(name, value string) error {
	order := adminclient.SetWorkerVariable(adminv2.VariableChange{Variable: &name, Value: &value})
	answers, err := command.Fetch(r.c, r.cmd, order.With("node", "*"))
	if err != nil || len(answers.Success) > 0 {
		return err
	}
	return failures(answers)
}

// findLost checks every version. Without a quorum, each read would only wait for its timeout.
func (r *recoveryRun) findLost(plan adminv2.RecoveryPlan) adminv2.LostObjects {
	if plan.LacksQuorum {
		return adminv2.LostObjects{Objects: []adminv2.LostObject{}, Errors: []string{"some partitions have no quorum"}}
	}

	lost, err := bucketcmd.FetchLost(r.c, r.cmd, "")
	if err != nil {
		lost.Errors = append(lost.Errors, err.Error())
	}
	return lost
}

// finish checks every version, and prints the result.
func (r *recoveryRun) finish(plan adminv2.RecoveryPlan) error {
	lost := r.findLost(plan)
	if r.acceptLoss && len(lost.Objects) > 0 {
		if err := r.setVariable("accept-loss", "current"); err != nil {
			return err
		}
	}

	out := &r.result
	out.Lost = lost.Objects
	out.Unresolved = append(out.Unresolved, plan.Unresolved...)
	out.Unresolved = append(out.Unresolved, r.leftOut()...)
	if len(lost.Errors) > 0 {
		text := "not every object could be checked: " + lost.Errors[0]
		if len(out.Unresolved) == 0 { // the survey did not know of this fault, so it has given no advice
			text += ". Run hangar recover again. If the error persists, see hangar status"
		}
		out.Unresolved = append(out.Unresolved, text)
	}

	err := r.c.Print(r.cmd, out, func(p *terminal.Page) {
		if len(lost.Objects) > 0 {
			bucketcmd.PrintLost(p, lost, false)
		} else if len(out.Unresolved) == 0 {
			p.Line("The recovery is ", terminal.Good("complete"), ": every listed object has its content.")
		}
		if out.Merged[adminv2.MergeBucket] > 0 {
			p.Line(`Each "bucket" above was created without permissions, policies or rules. Grant access with hangar bucket allow.`)
		}
		printUnresolved(p, out.Unresolved)
	})
	if err == nil && len(out.Unresolved) > 0 {
		err = command.PartialError(errors.New("the recovery is not complete"))
	}
	return err
}

func printUnresolved(p *terminal.Page, all []string) {
	for _, text := range all {
		p.Line(terminal.Warn("Unresolved"), ": ", text)
	}
}
