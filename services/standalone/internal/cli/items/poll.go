package items

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// polling are the flags of poll.
type polling struct {
	k2v.Query
	token, seen string
	follow      bool
	timeout     time.Duration
}

// maxPoll is how long a server lets a poll wait.
const maxPoll = 10 * time.Minute

func (a *app) poll() *cobra.Command {
	var f polling
	cmd := &cobra.Command{
		Use: "poll BUCKET PARTITION [SORT]", Short: "Wait for an item, or items of a partition, to change", Args: cobra.RangeArgs(2, 3),
		Long: `Wait for the next change of an item, or of the items of a partition that --prefix,
--start and --end select, and print it. --follow prints the current items and then
every change, across server restarts, until you interrupt it. --json prints one item
per line, and after the items of a partition a line with the member "seen". To
resume, pass that value to --seen, or an item's token "ct" to --causality.`,
		Example: `  hangar k2v poll mail mailboxes INBOX --timeout 1m
  hangar k2v poll mail mailboxes --follow
  hangar k2v poll mail mailboxes --prefix IN --follow --json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 3 && (f.Query != (k2v.Query{}) || f.seen != "") || len(args) == 2 && f.token != "" {
				return wrong("a sort key and --causality are for one item, --prefix, --start, --end and --seen for several")
			}
			if f.timeout < time.Second || f.timeout > maxPoll {
				return wrong("--timeout must be between 1s and 10m; --follow waits indefinitely")
			}
			return a.withClient(cmd, args[0], func(c *k2v.Client) (err error) {
				f.PartitionKey = args[1]
				if len(args) == 3 {
					err = a.pollItem(cmd, c, args[2], f)
				} else {
					err = a.pollRange(cmd, c, f)
				}
				if f.follow && errors.Is(err, context.Canceled) {
					return nil // that is how it ends
				}
				return err
			})
		},
	}
	bounds(cmd, &f.Query)
	cmd.Flags().BoolVar(&f.follow, "follow", false, "continue until interrupted")
	cmd.Flags().StringVar(&f.token, "causality", "", "changes that the read with this `TOKEN` did not see")
	cmd.Flags().StringVar(&f.seen, "seen", "", "changes after this `MARKER` of an earlier poll")
	f.timeout = 5 * time.Minute
	cmd.Flags().Var(terminal.Span{To: &f.timeout}, "timeout", "how long to wait for a change, without --follow; up to 10m")
	cmd.MarkFlagsMutuallyExclusive("follow", "timeout")
	return cmd
}

func (a *app) pollItem(cmd *cobra.Command, c *k2v.Client, sort string, f polling) (err error) {
	token := k2v.Token(f.token)
	if f.follow {
		return forEach(c.Watch(cmd.Context(), f.PartitionKey, sort, token), func(item k2v.Item) error { return a.change(cmd, item) })
	}
	if token == "" {
		if token, err = present(cmd, c, f.PartitionKey, sort); err != nil {
			return err
		}
	}
	item, changed, err := c.PollItem(cmd.Context(), f.PartitionKey, sort, cmp.Or(token, k2v.Unseen), f.timeout)
	if err != nil {
		return err
	}
	if !changed {
		return f.nothing()
	}
	return a.change(cmd, item)
}

func (f polling) nothing() error { return fmt.Errorf("nothing changed in %v", f.timeout) }

func (a *app) pollRange(cmd *cobra.Command, c *k2v.Client, f polling) error {
	if f.follow {
		return forEach(c.WatchRange(cmd.Context(), f.Query, f.seen), func(found k2v.Changes) error { return a.changes(cmd, found) })
	}
	seen := f.seen
	if seen == "" {
		now, _, err := c.PollRange(cmd.Context(), f.Query, "", f.timeout)
		if err != nil {
			return err
		}
		seen = now.Seen
	}
	found, changed, err := c.PollRange(cmd.Context(), f.Query, seen, f.timeout)
	if err != nil {
		return err
	}
	if !changed {
		return f.nothing()
	}
	return a.changes(cmd, found)
}

func (a *app) changes(cmd *cobra.Command, found k2v.Changes) error {
	for _, item := range found.Items {
		if err := a.change(cmd, item); err != nil {
			return err
		}
	}
	if !a.JSON() {
		return nil
	}
	return writeJSON(cmd.OutOrStdout(), map[string]string{"seen": found.Seen})
}

// change prints an item on a line.
func (a *app) change(cmd *cobra.Command, item k2v.Item) error {
	if a.JSON() {
		return writeJSON(cmd.OutOrStdout(), lineOf(item))
	}
	p := a.Page(cmd)
	p.Line(terminal.Strong(item.SortKey), "  ", state(item), "  ", first(item, shortPreview))
	return p.Flush()
}
