package replicatecmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

func replicateStatus(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "status [BUCKET]", Short: "Show the replication lag of each target, and the changes that failed", Args: cobra.MaximumNArgs(1),
		Example: "  hangar replicate status\n  hangar replicate status photos --json",
		RunE:    runsOnBucket(c, adminclient.GetReplicationStatus, printReplication),
	}
}

func printReplication(p *terminal.Page, all adminv2.ReplicationStatuses) {
	t := terminal.NewTable("BUCKET", "TARGET", "STATE", "BEHIND", "WAITING", "NOT COPIED", "COMPARED")
	for _, s := range all.Targets {
		behind, waiting, compared := "-", "-", "never"
		if s.Waiting > 0 {
			behind = (time.Duration(s.BehindSeconds) * time.Second).String()
			waiting = terminal.Plural(s.Waiting, "change") + ", " + terminal.Bytes(s.BehindBytes)
		}
		if s.Estimated {
			waiting = "about " + waiting
		}
		if s.Compared != nil {
			compared = p.Since(s.Compared.Ended)
		}
		t.Row(sourceOf(&s.Target), s.Target.Name, replicationCell(s.State), behind, waiting, terminal.Count(s.Refused), compared)
	}

	p.List(t, notReplicated)
	for _, s := range all.Targets {
		p.Line()
		p.Line(terminal.Strong(sourceOf(&s.Target)+" to "+s.Target.Name), " at ", s.Target.URL, ": ", terminal.Plural(s.CopiedVersions, "version"), " copied, ", terminal.Bytes(s.CopiedBytes))
		printTargetBehavior(p, &s.Target, s.Mode, s.Limitations)
		printLag(p, &s)
	}
}

func replicationCell(s adminv2.ReplicationState) terminal.Cell {
	switch s {
	case adminv2.ReplicationBlocked:
		return terminal.Bad(string(s))
	case adminv2.ReplicationIncomplete, adminv2.ReplicationAhead, adminv2.ReplicationStandby, adminv2.ReplicationOff:
		return terminal.Warn(string(s))
	}
	return terminal.Good(string(s))
}

// printTargetBehavior prints how a replication target stores versions, and warns of the target's
// limitations.
func printTargetBehavior(p *terminal.Page, t *adminv2.ReplicationTarget, mode string, limitations []string) {
	switch mode {
	case "replicas":
		p.Line("The target keeps every version, under the same id")
	case "history":
		p.Line("The target keeps versions, under ids of its own")
	case "latest":
		p.Line(terminal.Warn("The target has no versioning"), ": overwriting an object here also overwrites its copy")
		if !slices.ContainsFunc(t.Rules, func(r setting.ReplicationRule) bool { return r.Deletes }) {
			p.Line("Objects that are deleted here stay there, unless you pass --deletes")
		}
	}

	for _, text := range limitations {
		p.Line(terminal.Warn("Warning"), ": ", text)
	}
	if t.Opened && strings.HasPrefix(t.URL, "http:") {
		p.Line(terminal.Warn("Encrypted objects are decrypted for the target, and sent without TLS"))
	} else if t.Opened {
		p.Line("Encrypted objects are decrypted for the target, which can read them")
	}
	if t.Opened && t.AcceptPlaintext {
		p.Line("The target may store them in plaintext: to forbid that, repeat hangar replicate add with --accept-plaintext=false")
	}
	if !t.Limit.IsZero() {
		p.Line("Replication sends ", sendText(t.Limit))
	}
}

func printLag(p *terminal.Page, s *adminv2.ReplicationStatus) {
	if s.Mutual {
		p.Line("The target replicates back to this bucket")
	}
	if s.State == adminv2.ReplicationOff {
		p.Line(terminal.Warn("No rule of the bucket names the target"), ": nothing is copied")
		return
	}
	if s.State == adminv2.ReplicationStandby {
		p.Line(terminal.Warn("The bucket is a restored copy in standby"), ": nothing is copied. If it replaces the original, run hangar promote")
		return
	}
	if s.Problem != "" {
		p.Line(terminal.Bad("Replication is failing"), " (first seen ", p.Since(s.ProblemSince), "): ", s.Problem)
	}

	if s.Overflowed {
		p.Line(terminal.Warn("The queue of changes has overflowed"), ": both sides are compared when the target has caught up")
	}
	if s.Comparing != nil {
		p.Line(comparingText(s))
	}
	printRefusals(p, s)
}

func comparingText(s *adminv2.ReplicationStatus) string {
	work := "Comparing"
	if s.Compared == nil {
		work = "First copy"
	}
	return fmt.Sprintf("%s: %s done (%s), %s sent, at most %s to go", work,
		terminal.Plural(s.Comparing.Versions, "version"), terminal.Bytes(s.Comparing.Bytes), terminal.Count(s.Comparing.Mended), terminal.Bytes(s.UncomparedBytes))
}

// shownRefusals is the maximum number of failed changes that are listed for a target.
const shownRefusals = 10

func printRefusals(p *terminal.Page, s *adminv2.ReplicationStatus) {
	if len(s.Refusals) == 0 {
		return
	}

	shown := s.Refusals[:min(len(s.Refusals), shownRefusals)]
	t := terminal.NewTable("NOT COPIED", "VERSION", "REASON")
	for _, r := range shown {
		t.Row(r.Key, cmp.Or(r.Version, "current"), map[string]string{"altered": "tags or lock: ", "removed": "deletion: "}[r.Change]+r.Reason)
	}

	p.Table(t)
	if more := s.Refused - int64(len(shown)); more > 0 {
		p.Line("and ", terminal.Count(more), " more; --json lists the first hundred")
	}
	if s.Ahead > 0 {
		p.Line(terminal.Warn("The target is ahead"), ": it has newer data than this bucket, and keeps it. To copy that data back, run")
		p.Line("  hangar replicate fetch ", shell.Quote(sourceOf(&s.Target)), " ", shell.Quote(s.Target.Name))
	}
}

func replicateCompare(c *command.CLI) *cobra.Command {
	var background, force bool
	cmd := &cobra.Command{
		Use: "compare BUCKET [TARGET]", Short: "Compare a target with its bucket, and send the missing changes", Args: cobra.RangeArgs(1, 2),
		Long: `Compare the versions, delete markers, tags, retention and legal holds of both
buckets, and send the ones that the target lacks. Versions that only the target has
are kept, and versions that were deleted at a two-way target are not sent again.
The comparison continues if you interrupt the command. The command fails if the
target is unreachable, if a change cannot be copied, or if the target has newer data
than a restored bucket.`,
		Example: "  hangar replicate compare photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			if force {
				return compareTarget(c, cmd, args, catalog.Force, background)
			}
			return compareTarget(c, cmd, args, "", background)
		},
	}

	cmd.Flags().BoolVar(&background, "no-wait", false, "start the comparison, and do not wait for it")
	cmd.Flags().BoolVar(&force, "force", false, "resend deleted versions, and overwrite newer copies and copies from other buckets; a target without versioning loses them permanently")
	return cmd
}

func replicateFetch(c *command.CLI) *cobra.Command {
	var background bool
	cmd := &cobra.Command{
		Use: "fetch BUCKET [TARGET]", Short: "After a restore, copy the newer data of a target back into its bucket", Args: cobra.RangeArgs(1, 2),
		Long: `Copy back the versions, tags, retention and legal holds that a target received after
the backup from which the bucket was restored. Versions keep their ids and times. In
a bucket without versioning, the newer object replaces the restored one. Fetching
continues if you interrupt the command. See docs/reference/replication.md.`,
		Example: "  hangar replicate fetch photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			return compareTarget(c, cmd, args, catalog.Fetch, background)
		},
	}
	cmd.Flags().BoolVar(&background, "no-wait", false, "start fetching, and do not wait for it")
	return cmd
}

// compareTarget starts a comparison of a bucket with its replication target. Unless the parameter
// `background` is true, compareTarget waits and prints the result.
func compareTarget(c *command.CLI, cmd *cobra.Command, args []string, resolve catalog.Resolution, background bool) error {
	t, of, err := findTarget(c, cmd, args)
	if err != nil {
		return err
	}

	start := adminclient.CompareReplicationTarget(adminv2.ReplicationTargetName{Name: t.Name, Resolve: string(resolve)}).WithQuery(of)
	if background {
		return command.Report(c, cmd, start, "The comparison has begun: see hangar replicate status "+args[0])
	}
	if _, err := command.Fetch(c, cmd, start); err != nil {
		return err
	}

	s, err := awaitComparison(c, cmd, of, t.Name)
	if err != nil {
		return err
	}
	if err := c.Print(cmd, s, func(p *terminal.Page) { printCompared(p, &s) }); err != nil || s.Refused == 0 {
		return err
	}
	return fmt.Errorf("%s could not be copied", terminal.Plural(s.Refused, "change"))
}

func awaitComparison(c *command.CLI, cmd *cobra.Command, of url.Values, name string) (s adminv2.ReplicationStatus, err error) {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	defer func() { err = errors.Join(err, progress.Clear()) }()

	poll := patience.NewBackoff(100*time.Millisecond, time.Second)
	for {
		all, err := command.Fetch(c, cmd, adminclient.GetReplicationStatus.WithQuery(of))
		if err != nil {
			return s, err
		}

		i := slices.IndexFunc(all.Targets, func(s adminv2.ReplicationStatus) bool { return s.Target.Name == name })
		if i < 0 || all.Targets[i].State == adminv2.ReplicationOff {
			return s, fmt.Errorf("the bucket is no longer replicated to %s", name)
		}

		switch s = all.Targets[i]; {
		case s.Comparing == nil:
			return s, nil
		case s.Problem != "":
			return s, fmt.Errorf("%s. The comparison continues automatically once that is resolved", s.Problem)
		case s.State == adminv2.ReplicationPaused:
			return s, errors.New("the bandwidth limit is 0 at this hour. The comparison continues automatically later")
		}

		if err := progress.Show(comparingText(&s) + "\n"); err != nil {
			return s, err
		}
		if err := poll.Sleep(cmd.Context()); err != nil {
			return s, err
		}
	}
}

func printCompared(p *terminal.Page, s *adminv2.ReplicationStatus) {
	c := s.Compared
	p.Line("Compared ", terminal.Plural(c.Versions, "version"), " (", terminal.Bytes(c.Bytes), ") with ", s.Target.Name, ": ", terminal.Count(c.Mended), " repaired")
	if c.Fetched > 0 {
		p.Line("Fetched ", terminal.Plural(c.Fetched, "change"), " from the target")
	}
	if c.Erased > 0 {
		p.Line("Clients or lifecycle rules of the target have deleted ", terminal.Plural(c.Erased, "version"), " that this bucket keeps; only --force sends such versions back")
	}
	if c.Extra > 0 {
		p.Line("Only the target has ", terminal.Plural(c.Extra, "object"), "; nothing was deleted")
	}
	printRefusals(p, s)
}
