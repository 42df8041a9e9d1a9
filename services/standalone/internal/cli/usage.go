package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func usageCommand(c *command.CLI) *cobra.Command {
	flags := queryFlags{}
	cmd := &cobra.Command{
		Use: "usage", GroupID: "cluster", Short: "Show how much each key and bucket was used", Args: cobra.NoArgs,
		Long: `Show requests, bytes in and out, and stored bytes, busiest first. Hourly figures are
kept for 8 days, daily figures for 400. Dates are in UTC. Gateways report writes
within a minute; small numbers of reads are reported later (docs/reference/audit.md).`,
		Example: "  hangar usage\n  hangar usage --by key --since 1h\n  hangar usage --by day --bucket photos\n" +
			"  hangar usage --by key,bucket --since 2027-01-01 --until 2027-02-01 --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q, err := flags.query(time.UTC)
			if err != nil {
				return err
			}
			return command.Run(c, cmd, adminclient.GetUsage.WithQuery(q), func(p *terminal.Page, u adminv2.Usage) { printUsage(p, u, strings.Split(q.Get("by"), ",")) })
		},
	}

	flags.add(cmd, "by", "bucket", "fields to group by, comma separated: key, bucket, and hour or day")
	flags.add(cmd, "since", "30d", "start of the period: a date, a time, or a duration before now")
	flags.add(cmd, "until", "", "end of the period (exclusive)")
	flags.add(cmd, "key", "", "only this access key (id or name)")
	flags.add(cmd, "bucket", "", "only this bucket")
	return cmd
}

func printUsage(p *terminal.Page, u adminv2.Usage, by []string) {
	const minute = "2006-01-02 15:04"
	by = slices.DeleteFunc(by, func(s string) bool { return s == "" })
	stores := len(u.Rows) > 0 && u.Rows[0].StoredBytes != nil
	head := strings.Fields(strings.ToUpper(strings.Join(by, " ")) + " REQUESTS WRITES FAILED IN OUT")
	if stores {
		head = append(head, "STORED", "OBJECTS")
	}

	t := terminal.NewTable(head...)
	keys := keyLabels(u.Rows)
	for _, r := range u.Rows {
		var cells []any
		for _, column := range by {
			cells = append(cells, map[string]string{
				"key": keys[r.KeyID], "bucket": cmp.Or(r.Bucket, string(r.BucketID), "(none)"),
				"hour": r.Start.Format(minute), "day": r.Start.Format(time.DateOnly),
			}[column])
		}
		cells = append(cells, terminal.Count(r.Requests), terminal.Count(r.Writes), terminal.Count(r.Failed), terminal.Bytes(r.BytesIn), terminal.Bytes(r.BytesOut))
		if stores {
			cells = append(cells, terminal.Bytes(*r.StoredBytes), terminal.Count(*r.Objects))
		}
		t.Row(cells...)
	}
	p.Line("From ", u.From.Format(minute), " to ", u.Until.Format(minute), " UTC")
	p.List(t, "No usage")
}

// keyLabels returns the label of each key in a report, by id. A label is the key's name, followed by
// the id if another key in the report has the same name.
func keyLabels(rows []adminv2.UsageRow) map[string]string {
	labels := map[string]string{}
	for _, r := range rows {
		labels[r.KeyID] = cmp.Or(r.KeyName, r.KeyID, "(anonymous)")
	}

	uses := map[string]int{}
	for _, label := range labels {
		uses[label]++
	}
	for id, label := range labels {
		if uses[label] > 1 && id != "" {
			labels[id] = label + " (" + id + ")"
		}
	}
	return labels
}
