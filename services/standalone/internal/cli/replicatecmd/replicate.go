// Package replicatecmd implements hangar replicate, which sets up and monitors bucket replication.
package replicatecmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Command returns hangar replicate.
func Command(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "replicate", GroupID: "care", Short: "Replicate buckets to another Hangar, to MinIO, or to any S3 store",
		Example: "  hangar replicate add photos https://s3.example.org/photos\n  hangar replicate status",
	}
	cmd.AddCommand(replicateAdd(c), replicateList(c), replicateStatus(c), replicateCompare(c), replicateFetch(c), replicateLimit(c), replicateRemove(c))
	return c.CompleteFirstArg(cmd, "BUCKET", command.BucketNames)
}

// sendLimit holds the flags of a bandwidth limit.
type sendLimit struct {
	rate, timeZone string
	hours          []string
}

func (l *sendLimit) flags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&l.hours, "hours", nil, "another rate for some hours of the day, such as 01-06=40Mbit or 08-18=0 (repeatable)")
	cmd.Flags().StringVar(&l.timeZone, "time-zone", "", "time zone of --hours, such as Europe/Berlin (default: this machine's)")
}

// parse returns the bandwidth limit, or nil if the flags set no limit.
func (l *sendLimit) parse() (*allowance.Line, error) {
	if l.rate == "" && len(l.hours) == 0 {
		return nil, nil
	}
	rate, err := allowance.ParseRate(cmp.Or(l.rate, "off"), l.hours)
	if err != nil {
		return nil, command.UsageError(err)
	}
	line := &allowance.Line{Send: rate}
	if len(l.hours) > 0 {
		line.TimeZone = cmp.Or(l.timeZone, allowance.LocalZone())
	}
	return line, nil
}

// newTarget holds the flags of hangar replicate add.
type newTarget struct {
	in        adminv2.ReplicationTargetChange
	rule      adminv2.ReplicationChoice
	tags      []string
	noMarkers bool
	plaintext bool
	caFile    string
	limit     sendLimit
}

func replicateAdd(c *command.CLI) *cobra.Command {
	n := &newTarget{}
	cmd := &cobra.Command{
		Use: "add BUCKET URL", Short: "Replicate a bucket's existing and new objects to another store", Args: cobra.ExactArgs(2),
		Long: `Replicate a bucket to the existing bucket at URL: first the existing objects, then
each change. Credentials for the target are read from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY. If both buckets have versioning, all versions and delete
markers are replicated. Nothing is permanently deleted at the target unless you pass
--deletes.

Repeat the command to change the credentials or the options, or to add another
prefix. For two-way replication, run the command at both stores. See
docs/reference/replication.md.`,
		Example: "  AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=… hangar replicate add photos https://s3.example.org/photos\n" +
			"  hangar replicate add photos https://s3.example.org/photos --prefix 2026/ --limit 5Mbit --hours 01-06=40Mbit",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("accept-plaintext") {
				n.in.AcceptPlaintext = &n.plaintext
			}
			if err := n.complete(args[1]); err != nil {
				return err
			}
			return n.set(c, cmd, args[0], func(p *terminal.Page, set adminv2.ReplicationTargetSet) {
				p.Line(args[0], " is replicated to ", terminal.Strong(set.Target.Name), " at ", set.Target.URL)
				printTargetBehavior(p, &set.Target, set.Mode, set.Limitations)
				if len(set.SharedWith) > 0 {
					p.Line(terminal.Warn("Warning"), ": the target also gets the objects of ", strings.Join(set.SharedWith, ", "),
						". Where keys are equal, it keeps only the copy that came first")
				}
				p.Line("To see the progress: hangar replicate status ", args[0])
			})
		},
	}

	f := cmd.Flags()
	f.StringVar(&n.in.Name, "name", "", "name of the target (default: its host)")
	f.StringVar(&n.in.Region, "region", "", "region of the other store (default: detected)")
	f.StringVar(&n.caFile, "target-ca", "", "file with the CA certificate of the other store, if it uses a private CA (default: the system's CAs, then AWS_CA_BUNDLE)")
	f.StringVar(&n.rule.Prefix, "prefix", "", "copy only objects with this key prefix")
	f.StringArrayVar(&n.tags, "tag", nil, "copy only versions with this tag, as KEY=VALUE (repeatable: all tags must match)")
	f.BoolVar(&n.rule.OnlyNew, "only-new", false, "skip existing objects")
	f.BoolVar(&n.noMarkers, "no-delete-markers", false, "do not replicate delete markers: deleted objects stay visible at the target")
	f.BoolVar(&n.rule.Deletes, "deletes", false, "also replicate permanent deletions")
	f.BoolVar(&n.plaintext, "accept-plaintext", false, "copy encrypted objects even if the target does not encrypt them (stays in force until --accept-plaintext=false)")
	f.StringVar(&n.rule.StorageClass, "storage-class", "", "storage class of the copies, such as STANDARD_IA")
	f.StringVar(&n.limit.rate, "limit", "", "bandwidth limit, such as 5Mbit")
	n.limit.flags(cmd)
	return cmd
}

// complete builds the request body from the flags and the environment.
func (n *newTarget) complete(address string) (err error) {
	n.in.URL, n.in.Rule, n.rule.Markers = address, &n.rule, !n.noMarkers
	n.in.AccessKeyID = os.Getenv("AWS_ACCESS_KEY_ID")
	n.in.SecretAccessKey = os.Getenv("AWS_SECRET_ACCESS_KEY")
	switch {
	case n.in.AccessKeyID == "" || n.in.SecretAccessKey == "":
		return command.UsageError(errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key of the other store"))
	case os.Getenv("AWS_SESSION_TOKEN") != "":
		return command.UsageError(errors.New("AWS_SESSION_TOKEN is set: replication needs a key that does not expire"))
	}

	for _, text := range n.tags {
		key, value, ok := strings.Cut(text, "=")
		if !ok {
			return command.UsageError(fmt.Errorf("the tag %q must have the form KEY=VALUE", text))
		}
		n.rule.Tags = append(n.rule.Tags, setting.Tag{Key: key, Value: value})
	}
	n.in.Limit, err = n.limit.parse()
	return cmp.Or(err, n.readAuthority())
}

// set adds the target. AWS_CA_BUNDLE is tried only after the server's own CAs, because it would replace
// them, and is often set for this cluster and not for the target.
func (n *newTarget) set(c *command.CLI, cmd *cobra.Command, bucket string, print func(*terminal.Page, adminv2.ReplicationTargetSet)) error {
	err := setTarget(c, cmd, bucket, n.in, print)
	if err == nil || n.caFile != "" || !strings.Contains(err.Error(), "x509: ") {
		return err
	}

	n.caFile = os.Getenv("AWS_CA_BUNDLE")
	if n.caFile == "" {
		return err
	}

	e := n.readAuthority()
	if e == nil {
		e = setTarget(c, cmd, bucket, n.in, print)
	}
	if e != nil {
		return fmt.Errorf("%w; with AWS_CA_BUNDLE: %w", err, e)
	}
	return nil
}

func (n *newTarget) readAuthority() error {
	if n.caFile == "" {
		return nil
	}
	text, err := smallfile.Read(n.caFile)
	n.in.Authority = string(text)
	return command.UsageError(err)
}

func setTarget(c *command.CLI, cmd *cobra.Command, bucket string, in adminv2.ReplicationTargetChange, print func(*terminal.Page, adminv2.ReplicationTargetSet)) error {
	return runsOnBucket(c, adminclient.SetReplicationTarget(in), print)(cmd, []string{bucket})
}

// runsOnBucket is like command.Runs, for an operation on the bucket that bucketQuery selects.
func runsOnBucket[T any](c *command.CLI, op adminclient.Op[T], print func(*terminal.Page, T)) command.Action {
	return func(cmd *cobra.Command, args []string) error {
		of, err := bucketQuery(c, cmd, args)
		if err != nil {
			return err
		}
		return command.Run(c, cmd, op.WithQuery(of), print)
	}
}

// bucketQuery returns the query that selects the bucket in the first argument, or nil if there are
// no arguments.
func bucketQuery(c *command.CLI, cmd *cobra.Command, args []string) (url.Values, error) {
	if len(args) == 0 {
		return nil, nil
	}
	b, err := c.FindBucket(cmd, args[0])
	return url.Values{"bucketId": {string(b.ID)}}, err
}

// findTarget returns the target that the arguments BUCKET [TARGET] select, and the query for its
// bucket. TARGET is optional if the bucket has only one target.
func findTarget(c *command.CLI, cmd *cobra.Command, args []string) (t adminv2.ReplicationTarget, of url.Values, err error) {
	if of, err = bucketQuery(c, cmd, args); err != nil {
		return t, nil, err
	}

	all, err := command.Fetch(c, cmd, adminclient.ListReplicationTargets.WithQuery(of))
	if err != nil {
		return t, nil, err
	}

	var names []string
	for _, t := range all.Targets {
		if len(args) == 1 && len(all.Targets) == 1 || len(args) > 1 && (args[1] == t.Name || args[1] == t.URL) {
			return t, of, nil
		}
		names = append(names, t.Name)
	}

	if len(names) == 0 {
		return t, nil, fmt.Errorf("the bucket %s is not replicated: see hangar replicate add --help", args[0])
	}
	return t, nil, command.UsageError(fmt.Errorf("name one of the targets of %s: %s", args[0], strings.Join(names, ", ")))
}

func replicateList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list [BUCKET]", Short: "List the replication targets and their rules", Args: cobra.MaximumNArgs(1),
		Example: "  hangar replicate list",
		RunE: runsOnBucket(c, adminclient.ListReplicationTargets, func(p *terminal.Page, all adminv2.ReplicationTargets) {
			table := terminal.NewTable("BUCKET", "TARGET", "URL", "COPIES", "RATE", "ARN")
			for _, t := range all.Targets {
				table.Row(sourceOf(&t), t.Name, t.URL, rulesText(t.Rules), sendText(t.Limit), t.ARN)
			}
			p.List(table, notReplicated)
		}),
	}
}

const notReplicated = "No bucket is replicated: see hangar replicate add --help"

func sourceOf(t *adminv2.ReplicationTarget) string {
	return cmp.Or(append(t.Aliases, command.ShortID(t.BucketID))...)
}

func rulesText(rules []setting.ReplicationRule) string {
	var all []string
	for _, r := range rules {
		text := cmp.Or(r.Prefix, "all")
		for _, t := range r.Tags {
			text += " " + t.Key + "=" + t.Value
		}

		if r.OnlyNew {
			text += ", only new"
		}
		if !r.Markers {
			text += ", no delete markers"
		}
		if r.Deletes {
			text += ", deletes"
		}
		all = append(all, text)
	}
	return cmp.Or(strings.Join(all, "; "), "nothing")
}

func sendText(l allowance.Line) string {
	if len(l.Send.Hours) > 0 {
		return command.RateText(l.Send) + " (" + cmp.Or(l.TimeZone, "UTC") + ")"
	}
	return command.RateText(l.Send)
}

func replicateLimit(c *command.CLI) *cobra.Command {
	var limit sendLimit
	cmd := &cobra.Command{
		Use: "limit BUCKET [TARGET] RATE", Short: "Limit the bandwidth of replication to a target", Args: cobra.RangeArgs(2, 3),
		Long: `Limit the bandwidth of replication to a target. RATE is a value such as 5Mbit, 2MB/s
or off. --hours sets another rate for some hours of the day, which may be 0 or off.`,
		Example: "  hangar replicate limit photos 5Mbit --hours 01-06=40Mbit\n  hangar replicate limit photos parents off",
		RunE: func(cmd *cobra.Command, args []string) error {
			limit.rate = args[len(args)-1]
			line, err := limit.parse()
			if err != nil {
				return err
			}
			t, _, err := findTarget(c, cmd, args[:len(args)-1])
			if err != nil {
				return err
			}
			return setTarget(c, cmd, args[0], adminv2.ReplicationTargetChange{Name: t.Name, Limit: line}, func(p *terminal.Page, set adminv2.ReplicationTargetSet) {
				p.Line("Replication of ", args[0], " sends to ", t.Name, " ", sendText(set.Target.Limit))
			})
		},
	}
	limit.flags(cmd)
	return cmd
}

func replicateRemove(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "remove BUCKET [TARGET]", Short: "Stop replicating to a target; existing copies are kept", Args: cobra.RangeArgs(1, 2),
		Example: "  hangar replicate remove photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			t, of, err := findTarget(c, cmd, args)
			if err != nil {
				return err
			}
			if err := c.Confirm(cmd, fmt.Sprintf("Stop replicating %s to %s?", args[0], t.URL)); err != nil {
				return err
			}
			return command.Report(c, cmd, adminclient.RemoveReplicationTarget(adminv2.ReplicationTargetName{Name: t.Name}).WithQuery(of), args[0]+" is no longer replicated to "+t.Name+". Existing copies are kept")
		},
	})
}
