package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/rows/audit"
)

// queryFlags are string flags that become query parameters of the same names.
type queryFlags map[string]*string

func (f queryFlags) add(cmd *cobra.Command, name, value, usage string) {
	f[name] = cmd.Flags().String(name, value, usage)
}

// query returns the query parameters for the flags that are set. The flags --since and --until
// accept a time, or a duration before now. A time without a time zone is read in the given
// location.
func (f queryFlags) query(local *time.Location) (url.Values, error) {
	q := url.Values{}
	for name, value := range f {
		if *value != "" {
			q.Set(name, *value)
		}
	}

	for _, name := range []string{"since", "until"} {
		if !q.Has(name) {
			continue
		}
		at, err := terminal.ParsePastTime(q.Get(name), time.Now(), local)
		if err != nil {
			return nil, command.UsageError(fmt.Errorf("--%s: %w", name, err))
		}
		q.Set(name, at.UTC().Format(time.RFC3339Nano))
	}
	return q, nil
}

func auditCommand(c *command.CLI) *cobra.Command {
	var requests, failed bool
	flags := queryFlags{}
	cmd := &cobra.Command{
		Use: "audit", GroupID: "cluster", Short: "Show the audit log", Args: cobra.NoArgs,
		Long: `Show the audit log, oldest first: changes to the cluster with the old and new
settings, or client requests if HANGAR_AUDIT_REQUESTS records them. --json prints
one entry per line (docs/reference/audit.md).`,
		Example: "  hangar audit\n  hangar audit --since 90d --bucket photos\n" +
			"  hangar audit --requests --operation Delete --bucket photos --prefix 2026/\n  hangar audit --requests --failed --who 192.0.2.7 --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q, err := flags.query(time.Local)
			if err != nil {
				return err
			}
			q.Set("failed", strconv.FormatBool(failed))
			if requests {
				q.Set("log", "requests")
			}
			return listAudit(c, cmd, q)
		},
	}

	cmd.Flags().BoolVar(&requests, "requests", false, "show client requests instead of changes to the cluster")
	cmd.Flags().BoolVar(&failed, "failed", false, "only failed operations")
	flags.add(cmd, "since", "7d", "start of the period: a date, a time, or a duration before now")
	flags.add(cmd, "until", "", "end of the period (exclusive)")
	flags.add(cmd, "who", "", "only this access key or admin token (id or name), or this address")
	flags.add(cmd, "bucket", "", "only this bucket")
	flags.add(cmd, "prefix", "", "only objects with this key prefix")
	flags.add(cmd, "operation", "", "only operations with this name prefix")
	return cmd
}

// listAudit prints audit log entries page by page.
func listAudit(c *command.CLI, cmd *cobra.Command, q url.Values) error {
	found := 0
	for {
		page, err := command.Fetch(c, cmd, adminclient.ListAuditEntries.WithQuery(q))
		if err != nil {
			return err
		}

		p := c.Page(cmd)
		for i := range page.Entries {
			if !c.JSON() {
				printEntry(p, &page.Entries[i])
			} else if err := terminal.WriteJSON(cmd.OutOrStdout(), &page.Entries[i], ""); err != nil {
				return err
			}
		}

		found += len(page.Entries)
		if found == 0 && page.Next == "" && !c.JSON() {
			p.Line("No entries: use --since to search further back")
			if q.Has("log") {
				p.Line("Requests are recorded only where gateways have HANGAR_AUDIT_REQUESTS=writes or all")
				p.Line("For failed, denied, slow and deleting requests, see: hangar request")
			}
		}

		if err := p.Flush(); err != nil || page.Next == "" {
			return err
		}
		q.Set("after", page.Next)
	}
}

func printEntry(p *terminal.Page, e *audit.Entry) {
	at := terminal.Faint(e.Time.Local().Format(time.DateTime))
	if e.Operation == audit.OperationLost {
		p.Line(at, "  ", terminal.Bad(terminal.Count(e.Lost)+" entries before this one could not be recorded"))
		return
	}

	line := []any{at, "  ", callerText(e), " from ", cmp.Or(e.Address, "?"), " by ", e.Via, "  ", terminal.Strong(e.Operation)}
	objects := e.Objects
	if what := cmp.Or(e.Bucket, e.BucketID); len(objects) == 1 && objects[0].Error == "" {
		line = append(line, " ", what, "/", objectText(objects[0]))
		objects = nil
	} else if what != "" {
		line = append(line, " ", what)
	}

	if e.Source != "" {
		line = append(line, " from ", e.Source)
	}
	if e.Error != "" {
		line = append(line, "  ", terminal.Bad(e.Error))
	}

	p.Line(line...)
	if e.Reason != "" {
		p.Line("    request ", e.ID, ": ", e.Reason)
	}

	printObjects(p, objects)
	for _, change := range e.Changes {
		p.Line("    ", change.Record, " ", change.Field, ": ", valueText(change.Before), " -> ", valueText(change.After))
	}
	if len(e.Changes)+len(e.Kinds) == 0 && e.Input != nil {
		p.Line("    ", valueText(e.Input))
	}
}

// callerText names the sender of a request.
func callerText(e *audit.Entry) string {
	who := cmp.Or(e.Name, e.Key, e.Token, "anonymous")
	if id := cmp.Or(e.Key, e.Token); id != "" && id != who {
		who += " (" + id + ")"
	}
	if e.Person != "" && e.Person != e.Subject {
		who = "user " + e.Person + " (" + e.Subject + ") as " + who
	} else if e.Subject != "" {
		who = "user " + e.Subject + " as " + who
	}
	return who
}

func objectText(o audit.Object) string {
	if o.Version == "" {
		return o.Key
	}
	return o.Key + " (version " + o.Version + ")"
}

func valueText(v any) string {
	text, err := json.Marshal(v)
	if v == nil || err != nil {
		return "none"
	}
	return string(text)
}
