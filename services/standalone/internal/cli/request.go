package cli

import (
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

// requestsPerCall is the largest limit of ListRequests.
const requestsPerCall = 200

func requestCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "request [REQUEST-ID]", Aliases: []string{"requests"}, GroupID: "cluster", Args: cobra.MaximumNArgs(1),
		Short: "Explain a failed, denied, slow or deleting request",
		Long: `With the RequestId from a client's error, show who sent the request, its result,
and how long it waited for each node. Without an id, search the request record,
newest first. It has the failed, denied, slow and deleting requests of the last
30 days. --follow shows all requests of all gateways as they end. --json prints
one request per line (docs/guide/requests.md).`,
		Example: "  hangar request 2C5E1A91D27E44B8\n  hangar request --deleted --bucket photos --prefix 2026/cat.jpg\n" +
			"  hangar request --slow --since '2027-01-31 14:00' --until '2027-01-31 14:10'\n  hangar request --status 5xx --who phone\n  hangar request --follow --bucket photos",
	}

	flags := queryFlags{}
	flags.add(cmd, "since", "", "start of the period: a date, a time, or a duration before now")
	flags.add(cmd, "until", "", "end of the period (exclusive)")
	flags.add(cmd, "who", "", "only this access key or admin token (id or name), person, or address")
	flags.add(cmd, "bucket", "", "only this bucket")
	flags.add(cmd, "prefix", "", "only objects with this key, or key prefix")
	flags.add(cmd, "operation", "", "only operations with this name prefix")
	flags.add(cmd, "status", "", "only this HTTP status (503), class (5xx) or error code (NoSuchKey)")
	kinds := map[string]*bool{
		audit.KindFailed:  cmd.Flags().Bool(audit.KindFailed, false, "only failed requests, including denied ones"),
		audit.KindDenied:  cmd.Flags().Bool(audit.KindDenied, false, "only denied requests"),
		audit.KindSlow:    cmd.Flags().Bool(audit.KindSlow, false, "only slow requests"),
		audit.KindDeleted: cmd.Flags().Bool(audit.KindDeleted, false, "only deletions"),
	}
	limit := cmd.Flags().Uint("limit", 50, "the number of requests to show; 0: all")
	follow := cmd.Flags().BoolP("follow", "f", false, "show requests as they end, also ordinary ones, until interrupted")
	cmd.MarkFlagsMutuallyExclusive(slices.Sorted(maps.Keys(kinds))...)
	for _, name := range []string{"since", "until", "limit"} {
		cmd.MarkFlagsMutuallyExclusive("follow", name)
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q, err := flags.query(time.Local)
		if err != nil {
			return err
		}
		for kind, set := range kinds {
			if *set {
				q.Set("kind", kind)
			}
		}

		switch {
		case len(args) > 0 && (len(q) > 0 || *follow || strings.TrimSpace(args[0]) == ""):
			return command.UsageError(errors.New("specify either a request id or a search"))
		case len(args) > 0:
			return explainRequest(c, cmd, args[0])
		case *follow:
			return followRequests(c, cmd, q)
		}
		return searchRequests(c, cmd, q, int(*limit))
	}
	return cmd
}

// requestSearch is the state of a search of the request record.
type requestSearch struct {
	found    int
	more     bool
	gaps     map[string]adminv2.RequestGap // by section
	warnings []string
}

// run passes pages of requests to show, until it has found limit requests, or all for the limit 0.
func (s *requestSearch) run(c *command.CLI, cmd *cobra.Command, q url.Values, limit int, show func(*terminal.Page, *audit.Entry, map[string]string)) error {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	s.gaps = map[string]adminv2.RequestGap{}
	for {
		wanted := requestsPerCall
		if limit > 0 {
			wanted = min(wanted, limit-s.found)
		}
		q.Set("limit", strconv.Itoa(wanted))
		page, err := command.Fetch(c, cmd, adminclient.ListRequests.WithQuery(q))
		if err = errors.Join(err, progress.Clear()); err != nil {
			return err
		}
		if err := printRequests(c, cmd, page.Entries, page.Hosts, show); err != nil {
			return err
		}

		s.add(page)
		if !s.more || len(s.warnings) > 0 || limit > 0 && s.found >= limit {
			return nil
		}
		q.Set("until", page.Next.Format(time.RFC3339Nano))
		if progress.Live() {
			if err := progress.Show("Searching before " + page.Next.Local().Format(time.DateTime)); err != nil {
				return err
			}
		}
	}
}

func (s *requestSearch) add(page adminv2.Requests) {
	s.found += len(page.Entries)
	s.more = !page.Next.IsZero()
	s.warnings = page.Warnings
	for _, g := range page.Gaps {
		earlier := s.gaps[g.Section]
		g.Dropped += earlier.Dropped
		if g.PrunedBefore.IsZero() {
			g.PrunedBefore = earlier.PrunedBefore
		}
		s.gaps[g.Section] = g
	}
}

// finish prints the gaps of the record, and returns an error if parts could not be searched.
func (s *requestSearch) finish(cmd *cobra.Command) error {
	p := command.Warnings(cmd)
	for _, section := range slices.Sorted(maps.Keys(s.gaps)) {
		g := s.gaps[section]
		if g.Dropped > 0 {
			p.Line("The record's section ", section, " lacks ", terminal.Plural(g.Dropped, "request"), " of this period, because there were too many.")
		}
		if !g.PrunedBefore.IsZero() {
			p.Line("The record's section ", section, " begins at ", g.PrunedBefore.Local().Format(time.DateTime), ", because of HANGAR_REQUEST_RECORD_BYTES.")
		}
	}
	if err := p.Flush(); err != nil || len(s.warnings) == 0 {
		return err
	}
	return command.PartialError(errors.New(strings.Join(s.warnings, "; ")))
}

func printRequests(c *command.CLI, cmd *cobra.Command, entries []audit.Entry, hosts map[string]string, show func(*terminal.Page, *audit.Entry, map[string]string)) error {
	p := c.Page(cmd)
	for i := range entries {
		if !c.JSON() {
			show(p, &entries[i], hosts)
		} else if err := terminal.WriteJSON(cmd.OutOrStdout(), &entries[i], ""); err != nil {
			return err
		}
	}
	return p.Flush()
}

func explainRequest(c *command.CLI, cmd *cobra.Command, id string) error {
	var s requestSearch
	if err := s.run(c, cmd, url.Values{"requestId": {id}}, 0, printRequest); err != nil || s.found > 0 {
		return err
	}
	if err := s.finish(cmd); err != nil {
		return err
	}
	return command.MissingError("the record has no request with the id %q: it has only failed, denied, slow and deleting requests. To see others as they end, run: hangar request --follow", id)
}

func searchRequests(c *command.CLI, cmd *cobra.Command, q url.Values, limit int) error {
	var s requestSearch
	if err := s.run(c, cmd, q, limit, printRequestLine); err != nil {
		return err
	}

	p := command.Warnings(cmd)
	switch {
	case c.JSON() || len(s.warnings) > 0:
	case s.found == 0:
		p.Line("No recorded request matches. The record has only failed, denied, slow and deleting requests.")
	case s.more:
		p.Line("Older requests may match too: use --until or --limit.")
	}
	return errors.Join(p.Flush(), s.finish(cmd))
}

// followRequests prints the live view until the command is interrupted.
func followRequests(c *command.CLI, cmd *cobra.Command, q url.Values) error {
	var warned []string
	for {
		got, err := command.Fetch(c, cmd, adminclient.WatchRequests.WithQuery(q))
		if cmd.Context().Err() != nil {
			return nil //nolint:nilerr // an interrupt is the normal end
		}
		if err != nil {
			return err
		}

		p := command.Warnings(cmd)
		if !q.Has("watch") {
			p.Line("Showing requests as they end. Press Ctrl-C to stop.")
		}
		if got.Skipped > 0 {
			p.Line("Skipped ", terminal.Plural(got.Skipped, "request"), ": narrow the view, for example with --bucket.")
		}
		for _, w := range got.Warnings {
			if !slices.Contains(warned, w) {
				p.Line("Warning: ", w)
			}
		}
		if err := errors.Join(printRequests(c, cmd, got.Entries, got.Hosts, printRequestLine), p.Flush()); err != nil {
			return err
		}
		warned = got.Warnings
		q.Set("watch", got.Watch)
	}
}
