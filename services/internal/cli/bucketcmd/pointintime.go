package bucketcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/cli/command"
	"hangar.example/hangar.git/services/internal/cli/terminal"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/quantity"
)

// pastTime is a flag that takes a time, or a duration before now.
type pastTime struct{ to *time.Time }

func (pastTime) Type() string   { return "time" }
func (pastTime) String() string { return "" }

func (f pastTime) Set(text string) (err error) {
	if ago, err := quantity.Span(strings.TrimSuffix(text, " ago")); err == nil {
		*f.to = time.Now().Add(-ago)
		return nil
	}
	if *f.to, err = quantity.Moment(text, time.Local); err != nil || f.to.Unix() <= 0 {
		return errors.New(`want a time such as "2027-01-31 12:00" or 2027-01-31T12:00:00Z, or a duration before now such as 2h`)
	}
	return nil
}

func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
func localTime(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 MST") }

func bucketRewind(c *command.CLI) *cobra.Command {
	var in adminv2.Rewind
	cmd := c.Dangerous(&cobra.Command{
		Use: "rewind BUCKET", Short: "Restore a bucket to an earlier point in time", Args: cobra.ExactArgs(1),
		Long: `Make a versioned bucket look as it did at an earlier time. The command shows the
counts and asks first. It only adds versions and delete markers, so another rewind
undoes it, and it is safe to interrupt and repeat. Objects that clients write
meanwhile are kept, and so are objects whose history is incomplete for that time.`,
		Example: "  hangar bucket rewind photos --to 2h\n  hangar bucket rewind photos --to 2027-01-31T12:00:00Z --prefix 2026/ --yes",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			return rewind(c, cmd, b.ID, args[0], in)
		}),
	})

	f := cmd.Flags()
	f.Var(pastTime{&in.To}, "to", "a time (local unless it has a zone), or a duration before now such as 2h")
	f.StringVar(&in.Prefix, "prefix", "", "only objects whose key begins with this")
	f.BoolVar(&in.DryRun, "dry-run", false, "only show the counts")
	f.Var(pastTime{&in.Started}, "keep-after", "keep objects that were written after this time (default: the start of the command)")
	cmd.MarkFlagsOneRequired("to")
	return cmd
}

func rewind(c *command.CLI, cmd *cobra.Command, id adminv2.BucketID, bucket string, in adminv2.Rewind) error {
	previewOnly, resumed := in.DryRun, !in.Started.IsZero()
	in.BucketID, in.DryRun = id, true
	request := func(after string) (adminv2.PointInTimePage, error) {
		in.After = after
		page, err := command.Fetch(c, cmd, adminclient.RewindBucket(in))
		in.Started = page.Started
		return page, err
	}

	preview, err := allPages(cmd, request)
	if err != nil {
		return err
	}

	title := "Preview of rewinding " + bucket + " to " + localTime(in.To) + ":"
	if r := preview.Outcomes; previewOnly || r.Count(ledger.Done) == r.Of(pointintime.Unchanged).Count {
		return printResult(c, cmd, title, preview, "Nothing was changed.")
	}

	p := c.Page(cmd)
	if c.JSON() {
		p = command.Warnings(cmd)
	}

	printOutcomes(p, title, preview)
	if err := errors.Join(p.Flush(), c.Confirm(cmd, "Rewind "+bucket+"?")); err != nil {
		return err
	}

	again := "hangar bucket rewind " + shell.Quote(bucket)
	if in.Prefix != "" {
		again += " --prefix " + shell.Quote(in.Prefix)
	}

	p.Line("If interrupted, resume with: ", again, " --to ", exactTime(in.To), " --keep-after ", exactTime(in.Started))
	if err := p.Flush(); err != nil {
		return err
	}

	undo := in.Started
	if resumed { // --keep-after can be any time, so undo only this run
		undo = time.Now()
	}

	in.DryRun = false
	result, err := allPages(cmd, request)
	if err != nil {
		return fmt.Errorf("the rewind is unfinished, and can be resumed: %w", err)
	}
	return printResult(c, cmd, "Rewound "+bucket+":", result, "To undo this run: "+again+" --to "+exactTime(undo))
}

func bucketClone(c *command.CLI) *cobra.Command {
	var in adminv2.Clone
	cmd := &cobra.Command{
		Use: "clone BUCKET NAME", Short: "Copy a bucket without copying its blocks", Args: cobra.ExactArgs(2),
		Long: `Create the private bucket NAME with the objects of BUCKET, as they are now or as they
were at an earlier time. The buckets share blocks on disk, but are independent.
Old versions, locks, ACLs, permissions and K2V items are not copied, and of the
settings only default encryption is. Repeat the command to resume it.`,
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
				_, err = request("")
				next = "Grant access with: hangar bucket allow " + shell.Quote(in.Name) + " KEY --read --write"
			}

			if err != nil {
				return err
			}
			return printResult(c, cmd, "Cloned "+args[0]+" to "+in.Name+":", result, next)
		}),
	}
	cmd.Flags().Var(pastTime{&in.At}, "at", "a time (local unless it has a zone), or a duration before now such as 2h; needs versioning")
	return cmd
}

// allPages requests every page of a rewind or a clone, shows progress, and sums up the outcomes.
func allPages(cmd *cobra.Command, request func(after string) (adminv2.PointInTimePage, error)) (page adminv2.PointInTimePage, err error) {
	var total ledger.Ledger
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	updates := rate.Sometimes{Interval: 2 * time.Second}
	for {
		page, err = request(page.Next)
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
func printResult(c *command.CLI, cmd *cobra.Command, title string, result adminv2.PointInTimePage, next string) error {
	err := c.Print(cmd, result, func(p *terminal.Page) { printOutcomes(p, title, result); p.Line(next) })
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
