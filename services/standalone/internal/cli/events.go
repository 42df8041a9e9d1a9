package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func eventsCommand(c *client) *cobra.Command {
	cmd := &cobra.Command{
		Use: "events", GroupID: "cluster", Short: "See whether programs hear of what changes in buckets",
		Example: "  hangar events status\n  hangar events test orders",
	}
	status := &cobra.Command{
		Use: "status", Short: "Show who is to hear of which bucket, and what waits", Args: cobra.NoArgs, Example: "  hangar events status",
		Long: "Show which targets are to hear of changes in which buckets, how many events each has\nnot taken yet, and why. HANGAR_EVENT_TARGETS makes targets known (docs/events.md).",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := c.get(cmd, "ListEventRoutes", nil)
			if err != nil {
				return err
			}
			return show(c, cmd, a, printRoutes)
		},
	}
	test := &cobra.Command{
		Use: "test TARGET", Short: "Send a target a test event", Args: cobra.ExactArgs(1),
		Example: "  hangar events test orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, err := c.post(cmd, "SendTestEvent", nil, adminv2.TestEvent{Target: args[0]})
			if err != nil {
				return err
			}
			return show(c, cmd, a, func(p *terminal.Page, _ struct{}) { p.Line(args[0], " has taken a test event") })
		},
	}
	cmd.AddCommand(status, test)
	return cmd
}

func printRoutes(p *terminal.Page, all adminv2.EventRoutes) {
	if len(all.Targets) == 0 {
		p.Line("No targets are known: set HANGAR_EVENT_TARGETS")
	} else {
		p.Line("Targets: ", strings.Join(all.Targets, ", "))
	}
	t := terminal.NewTable("BUCKET", "TARGET", "WAITING", "SINCE", "PROBLEM")
	for _, r := range all.Routes {
		name, since, problem := string(r.BucketID), "", r.Problem
		if len(r.Aliases) > 0 {
			name = r.Aliases[0]
		}
		if !r.Oldest.IsZero() {
			since = p.Since(r.Oldest)
		}
		if !r.Known {
			problem = "no admin process knows the target"
		}
		t.Row(name, r.Target, r.Waiting, since, problem)
	}
	p.List(t, "No bucket sends events")
}
