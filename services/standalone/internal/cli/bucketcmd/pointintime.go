package bucketcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// pastTime is a flag that takes a time, or a duration before now.
type pastTime struct{ to *time.Time }

func (pastTime) Type() string   { return "time" }
func (pastTime) String() string { return "" }

func (f pastTime) Set(text string) (err error) {
	*f.to, err = terminal.ParsePastTime(text, simtime.Now(), time.Local)
	if err == nil && f.to.Unix() <= 0 {
		return errors.New("want a time after 1970-01-01")
	}
	return err
}

func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
func localTime(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 MST") }

func bucketClone(c *command.CLI) *cobra.Command {
	var in adminv2.Clone
	cmd := &cobra.Command{
		Use: "clone BUCKET NAME", Short: "Copy a bucket without copying its blocks", Args: cobra.ExactArgs(2),
		Long: `Create the private bucket NAME with the objects of BUCKET, as they are now or as they
were at an earlier time. The buckets share blocks on disk, but are independent.
Old versions, locks, ACLs, permissions and K2V items are not copied, and of the
settings only default encryption is. Reads that BUCKET denies are denied in the clone
too. The command lists who can read the clone. Repeat it to resume an unfinished one.`,
		Example: "  hangar bucket clone photos test\n  hangar bucket clone photos yesterday --at 1d",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			in.BucketID, in.Name = b.ID, args[1]
			request := func(after string) (adminv2.PointInTimePage, error) {
				in.After = after
				return command.Fetch(c, cmd, adminclient.CloneBucket(in))
			}
			result, err := allPages(cmd, request)
			next := "Repeat the command to retry the failed objects."
			in.Finish = err == nil && result.Outcomes.Of(pointintime.Failed).Count == 0
			if in.Finish {
				var last adminv2.PointInTimePage
				last, err = request("")
				result.SourceDenials = last.SourceDenials
				result.Readers = last.Readers
				next = "Grant access with: hangar bucket allow " + shell.Quote(in.Name) + " KEY --read --write"
			}

			if err != nil {
				return err
			}

			title := "Cloned " + args[0] + " to " + in.Name + ":"
			if !in.Finish {
				title = "The clone " + in.Name + " is unfinished:"
			}
			return printResult(c, cmd, result, func(p *terminal.Page) {
				printOutcomes(p, title, result)
				if in.Finish && !result.SourceDenials {
					p.Line(terminal.Warn("Below feature level 19, a clone does not inherit denials."), " Check its access with: hangar bucket info ", shell.Quote(in.Name))
				}
				printReaders(p, in.Name, result.Readers)
				p.Line(next)
			})
		}),
	}
	cmd.Flags().Var(pastTime{&in.At}, "at", "a time (local unless it has a zone), or a duration before now such as 2h; needs versioning")
	return cmd
}

// printReaders lists the readers of a clone. The list is nil if the clone is unfinished, or if the
// server is too old to send it.
func printReaders(p *terminal.Page, name string, readers []adminv2.PrincipalAccess) {
	switch {
	case len(readers) > 0:
		p.Line(terminal.Strong("Readers of " + name + ":"))
		p.Table(command.AccessTable(readers))
	case readers != nil:
		p.Line("No key can read ", name, " yet.")
	}
}

// allPages requests every page of a rewind or a clone, shows progress, and sums up the outcomes.
func allPages(cmd *cobra.Command, request func(after string) (adminv2.PointInTimePage, error)) (page adminv2.PointInTimePage, err error) {
	var total ledger.Ledger
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	updates := rate.Sometimes{Interval: 2 * time.Second}
	for {
		previous := page
		page, err = request(page.Next)
		page.AddedVersions += previous.AddedVersions
		page.AddedBytes += previous.AddedBytes
		page.RecentWrites += previous.RecentWrites
		page.LaterInSecond += previous.LaterInSecond
		total.Add(page.Outcomes...)
		page.Outcomes = total.Report()
		if err != nil || page.Next == "" {
			return page, errors.Join(err, progress.Clear())
		}
		updates.Do(func() {
			err = progress.Show(terminal.Plural(page.Outcomes.Count(ledger.Done), "object") + ", at " + terminal.Clean(page.Next) + "\n")
		})
		if err != nil {
			return page, err
		}
	}
}

func printOutcomes(p *terminal.Page, title string, result adminv2.PointInTimePage) {
	p.Line(terminal.Strong(title))
	if len(result.Outcomes) == 0 {
		p.Line("No objects.")
	}
	p.Done(result.Outcomes)
	p.Ledger(result.Outcomes)
	if !result.IncompleteBefore.IsZero() {
		p.Line(terminal.Warn("The history is incomplete before "+localTime(result.IncompleteBefore)), ": objects that were overwritten or deleted earlier may be missing.")
	}
}

// printResult prints the outcomes, and derives the exit code from them.
func printResult(c *command.CLI, cmd *cobra.Command, result adminv2.PointInTimePage, show func(*terminal.Page)) error {
	err := c.Print(cmd, result, show)
	switch failed := result.Outcomes.Count(ledger.Failed); {
	case err != nil:
		return err
	case failed > 0:
		return command.PartialError(fmt.Errorf("the result is incomplete for %s", terminal.Plural(failed, "object")))
	case !result.IncompleteBefore.IsZero():
		return command.PartialError(errors.New("the history is incomplete for that time"))
	}
	return nil
}

// cloneText describes the origin of a clone.
func cloneText(b adminv2.BucketInfo) any {
	if !b.Clone.Unfinished && b.Clone.LimitsOlderKeys {
		return b.Clone.Source + ", whose denials of reads apply here too; older keys that cannot read it need hangar bucket allow"
	}
	if !b.Clone.Unfinished {
		return b.Clone.Source + ", whose denials of reads apply here too"
	}

	resume := "hangar bucket clone " + shell.Quote(b.Clone.Source) + " " + shell.Quote(command.BucketName(b.ID, b.GlobalAliases))
	if !b.Clone.At.IsZero() {
		resume += " --at " + exactTime(b.Clone.At)
	}
	return terminal.Warn(b.Clone.Source + ", unfinished. Resume with: " + resume)
}

// cloneMark follows the name of a bucket in a list.
func cloneMark(clone *adminv2.CloneInfo) string {
	if clone != nil && clone.Unfinished {
		return " (unfinished clone)"
	}
	return ""
}
