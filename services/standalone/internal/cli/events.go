package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func eventsCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "events", GroupID: "cluster", Short: "Inspect and test event notifications",
		Example: "  hangar events status\n  hangar events test orders",
	}
	status := &cobra.Command{
		Use: "status", Short: "Show the event targets of buckets, and their queues", Args: cobra.NoArgs, Example: "  hangar events status",
		Long: `Show which buckets send event notifications to which targets, how many events are
queued for each target, and why. HANGAR_EVENT_TARGETS defines the targets
(docs/reference/events.md).`,
		RunE: command.Runs(c, adminclient.ListEventRoutes, printRoutes),
	}

	test := &cobra.Command{
		Use: "test TARGET", Short: "Send a test event to a target", Args: cobra.ExactArgs(1),
		Example: "  hangar events test orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.Report(c, cmd, adminclient.SendTestEvent(adminv2.TestEvent{Target: args[0]}), args[0]+" has accepted a test event")
		},
	}
	cmd.AddCommand(status, test, dropEventsCommand(c))
	return cmd
}

func dropEventsCommand(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "drop TARGET BUCKET [OBJECT]", Short: "Discard queued events that cannot be delivered", Args: cobra.RangeArgs(2, 3),
		Long: `Discard the events of a bucket, or of one object, that are queued for a target. Use
this for events that the target always rejects, and for a target that no longer
exists.`,
		Example: "  hangar events drop orders photos in/broken.jpg\n  hangar events drop orders photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			in, of := adminv2.EventsToDrop{Target: args[0], Bucket: args[1]}, args[1]
			if len(args) == 3 {
				in.Key, of = args[2], of+"/"+args[2]
				if in.Key == "" {
					return command.UsageError(errors.New("the name of the object is empty: leave it out to drop all events"))
				}
			}

			if err := c.Confirm(cmd, fmt.Sprintf("%s will never receive the queued events of %s. Drop them?", in.Target, of)); err != nil {
				return err
			}
			sum := adminv2.DroppedEvents{More: true}
			for sum.More {
				step, err := command.Fetch(c, cmd, adminclient.DropEvents(in))
				if err != nil {
					return err
				}
				sum.Dropped, sum.More = sum.Dropped+step.Dropped, step.More
			}
			return c.Print(cmd, sum, func(p *terminal.Page) { p.Line("Events dropped: ", terminal.Count(int64(sum.Dropped))) })
		},
	})
}

func printRoutes(p *terminal.Page, all adminv2.EventRoutes) {
	if len(all.Targets) == 0 {
		p.Line("No targets are configured: set HANGAR_EVENT_TARGETS")
	} else {
		p.Line("Targets: ", strings.Join(all.Targets, ", "))
	}

	t := terminal.NewTable("BUCKET", "TARGET", "WAITING", "SINCE", "OLDEST", "PROBLEM")
	for _, r := range all.Routes {
		name := cmp.Or(r.Name, string(r.BucketID))
		since := ""
		problem := r.Problem
		if len(r.Aliases) > 0 {
			name = r.Aliases[0]
		}
		if r.Ended {
			name += " (ended)"
		}
		if !r.Oldest.IsZero() {
			since = p.Since(r.Oldest)
		}

		if !r.Known {
			problem = "no admin process knows the target"
		}
		t.Row(name, r.Target, r.Waiting, since, r.OldestKey, problem)
	}
	p.List(t, "No bucket sends events")
}
