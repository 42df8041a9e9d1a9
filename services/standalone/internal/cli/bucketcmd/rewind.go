package bucketcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/versions"
)

// rewinding is one run of hangar bucket rewind.
type rewinding struct {
	c      *command.CLI
	cmd    *cobra.Command
	bucket adminv2.BucketInfo
	name   string // as the user has typed it
	in     adminv2.Rewind
}

func bucketRewind(c *command.CLI) *cobra.Command {
	var in adminv2.Rewind
	var list bool
	cmd := c.Dangerous(&cobra.Command{
		Use: "rewind BUCKET", Short: "Restore a bucket to an earlier point in time", Args: cobra.ExactArgs(1),
		Long: `Make a versioned bucket look as it did at an earlier time. Stop the applications that
write to it first. The command shows a preview and asks. It only adds versions and
delete markers, and prints an id by which it can be resumed and undone. It keeps
objects that clients write meanwhile, and objects whose earlier version is gone or
unreadable, and then exits with 6.`,
		Example: `  hangar bucket rewind photos --to 2h
  hangar bucket rewind photos --to 2027-01-31T12:00:00Z --prefix 2026/ --yes
  hangar bucket rewind photos --undo 5f3c09ae`,
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			if list {
				return command.Run(c, cmd, adminclient.ListRewinds.With("bucketId", string(b.ID)), printRewinds)
			}

			in.BucketID = b.ID
			r := rewinding{c: c, cmd: cmd, bucket: b, name: args[0], in: in}
			return r.run()
		}),
	})

	f := cmd.Flags()
	f.Var(pastTime{&in.To}, "to", "a time (local unless it has a zone), or a duration before now such as 2h")
	f.StringVar(&in.Prefix, "prefix", "", "only objects whose key begins with this")
	f.BoolVar(&in.DryRun, "dry-run", false, "only show the preview")
	f.Var(pastTime{&in.Started}, "keep-after", "keep objects that were written after this time (default: the start of the command)")
	f.BoolVar(&in.Quick, "quick", false, "do not read the earlier versions to verify them; known losses are still skipped")
	f.StringVar(&in.Resume, "resume", "", "continue the rewind with this id, and retry its failed objects")
	f.StringVar(&in.Undo, "undo", "", "take back the rewind with this id, and keep all writes of clients")
	f.BoolVar(&list, "list", false, "list the bucket's rewinds")

	cmd.MarkFlagsOneRequired("to", "resume", "undo", "list")
	for _, name := range []string{"to", "prefix", "keep-after"} {
		cmd.MarkFlagsMutuallyExclusive(name, "resume", "undo", "list")
	}
	return cmd
}

func (r *rewinding) run() error {
	preview, err := r.pass(true)
	if err != nil {
		return err
	}
	if preview.NoMatch && r.in.Prefix != "" {
		return fmt.Errorf("no object of %s has the prefix %q", r.name, r.in.Prefix)
	}

	// A resumed rewind runs even without changes, so that its record is finished.
	if changes, _ := pointintime.Added(preview.Outcomes); r.in.DryRun || changes == 0 && r.in.Resume == "" {
		return r.finish(preview, func(p *terminal.Page) {
			r.printPreview(p, preview)
			p.Line("Nothing was changed.")
		})
	}

	p := r.c.Page(r.cmd)
	if r.c.JSON() {
		p = command.Warnings(r.cmd)
	}
	r.printPreview(p, preview)
	if err := errors.Join(p.Flush(), r.c.Confirm(r.cmd, "Rewind "+r.name+"?")); err != nil {
		return err
	}

	resume, undo := r.advice(preview.Job)
	p.Line(resume)
	if err := p.Flush(); err != nil {
		return err
	}

	result, err := r.pass(false)
	if err != nil {
		return fmt.Errorf("the rewind is unfinished, and can be resumed: %w", err)
	}
	return r.finish(result, func(p *terminal.Page) {
		printOutcomes(p, "Rewound "+r.name+":", result)
		p.Line(undo)
	})
}

// pass requests all pages. The first response fixes the start of the rewind.
func (r *rewinding) pass(dryRun bool) (adminv2.PointInTimePage, error) {
	return allPages(r.cmd, func(after string) (adminv2.PointInTimePage, error) {
		in := r.in
		in.After = after
		in.DryRun = dryRun

		page, err := command.Fetch(r.c, r.cmd, adminclient.RewindBucket(in))
		r.in.Started = page.Started
		return page, err
	})
}

// advice says how to resume and undo the rewind. Below feature level 19, a rewind has no id.
func (r *rewinding) advice(job string) (resume, undo string) {
	const interrupted = "If interrupted, resume with: "
	again := "hangar bucket rewind " + shell.Quote(r.name)
	if job != "" {
		return interrupted + again + " --resume " + job, "To undo this run: " + again + " --undo " + job
	}

	if r.in.Prefix != "" {
		again += " --prefix " + shell.Quote(r.in.Prefix)
	}
	resume = interrupted + again + " --to " + exactTime(r.in.To) + " --keep-after " + exactTime(r.in.Started)

	before := r.in.Started
	if r.cmd.Flags().Changed("keep-after") { // which can be any time
		before = simtime.Now()
	}
	return resume, "To undo this run and all writes since: " + again + " --to " + exactTime(before)
}

// finish prints a result. Kept writes make it partial, unless the user has asked to keep them. A
// dry run is exempt, because it usually runs before the clients are stopped.
func (r *rewinding) finish(result adminv2.PointInTimePage, show func(*terminal.Page)) error {
	err := printResult(r.c, r.cmd, result, show)
	kept := result.Outcomes.Of(pointintime.Newer).Count
	if err != nil || kept == 0 || r.in.DryRun || result.Undoes != "" || r.cmd.Flags().Changed("keep-after") {
		return err
	}
	return command.PartialError(fmt.Errorf("clients have changed %s since the rewind began: to rewind those too, stop the clients and start a new rewind", terminal.Plural(kept, "object")))
}

func (r *rewinding) printPreview(p *terminal.Page, preview adminv2.PointInTimePage) {
	action := "rewinding " + r.name + " to " + r.in.To.Local().Format("2006-01-02 15:04:05.999 MST")
	switch {
	case r.in.Undo != "":
		action = "taking back the rewind " + r.in.Undo + " of " + r.name
	case r.in.Resume != "":
		action = "resuming the rewind " + r.in.Resume + " of " + r.name
	}
	printOutcomes(p, "Preview of "+action+":", preview)

	if preview.LaterInSecond > 0 && !r.in.To.IsZero() {
		p.Line(terminal.Warn(terminal.Plural(preview.LaterInSecond, "object")+" changed later in that second"), ", and S3 listings show those changes with the same time. ",
			"To keep them, use: --to ", exactTime(versions.EndOfSecond(r.in.To)))
	}

	b := &r.bucket
	printQuotaEffect(p, "size", b.Bytes+b.NoncurrentBytes+b.UnfinishedMultipartUploadBytes, preview.AddedBytes, b.Quotas.MaxSize, terminal.Bytes)
	printQuotaEffect(p, "object count", b.Objects+b.NoncurrentVersions, preview.AddedVersions, b.Quotas.MaxObjects, terminal.Count)

	if preview.RecentWrites > 0 {
		p.Line(terminal.Warn("Clients may still be writing"), ": ", terminal.Plural(preview.RecentWrites, "object"), " changed in the last minute. Stop them first.")
		if len(preview.ActiveKeys) > 0 {
			p.Line("Active keys with write access: ", strings.Join(preview.ActiveKeys, ", "))
		}
	}
}

func printQuotaEffect(p *terminal.Page, measure string, used, added int64, quota *int64, format func(int64) string) {
	if quota == nil || added == 0 {
		return
	}

	p.Line("The ", measure, " with old versions grows by ", format(added), " to ", format(used+added), ofQuota(used+added, quota, format), ".")
	if used+added >= *quota {
		p.Line(terminal.Warn("Uploads will be refused"), " until old versions expire or the quota is raised. The rewind itself ignores the quota.")
	}
}

func printRewinds(p *terminal.Page, all []adminv2.RewindJob) {
	t := terminal.NewTable("ID", "STARTED", "STATE", "CHANGED", "TO", "PREFIX")
	for _, j := range all {
		to := localTime(j.To)
		if j.Undoes != "" {
			to = "before " + j.Undoes
		}
		t.Row(j.ID, localTime(j.Created), j.State, terminal.Count(j.Changed), to, j.Prefix)
	}
	p.List(t, "No rewind of this bucket is recorded.")
}
