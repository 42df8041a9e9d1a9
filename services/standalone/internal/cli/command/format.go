package command

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
)

// ShortID abbreviates an id for display.
func ShortID[ID ~string](id ID) string { return string(id[:min(len(id), 16)]) }

// FullID returns an id without the zeros that pad it to the length of Garage's ids.
func FullID[ID ~string](id ID) string { return string(id[:min(len(id), fullID)]) }

// BucketName returns the first global alias of a bucket, or else its id.
func BucketName(id adminv2.BucketID, aliases []string) string { return append(aliases, FullID(id))[0] }

// RateText describes a bandwidth limit and its schedule.
func RateText(l allowance.Rate) string {
	out := limitText(l.BitsPerSecond)
	for _, h := range l.Hours {
		out += fmt.Sprintf(", from %s to %s %s", h.From, h.To, limitText(h.BitsPerSecond))
	}
	return out
}

func limitText(bits *int64) string {
	switch {
	case bits == nil:
		return "without a limit"
	case *bits == 0:
		return "nothing"
	}
	return fmt.Sprintf("at most %.4g Mbit/s", float64(*bits)/1e6)
}

// groupAccess describes the values of adminv2.GroupGrant.Access.
var groupAccess = map[string]string{"read": "read, list", "write": "read, list, write", "folder": "read, list, write in a folder per person"}

// AccessTable returns a table with a row for each grant.
func AccessTable(all []adminv2.PrincipalAccess, groups ...adminv2.GroupGrant) *terminal.Table {
	t := terminal.NewTable("WHO", "ID", "ACCESS", "GRANTED BY")
	for _, p := range all {
		var who any = p.Name
		switch {
		case p.ID == "":
			who = terminal.Warn(p.Name)
		case p.Kind == adminv2.PrincipalToken:
			who = p.Name + " (admin token)"
		case p.Parent != "":
			who = p.Name + " (service account of " + p.Parent + ")"
		}
		AddGrants(t, p, who, p.ID)
	}
	for _, g := range groups {
		if g.Disabled {
			t.Row(g.Group+" (group)", "", "none", "(the group is disabled)")
		} else {
			t.Row(g.Group+" (group)", "", groupAccess[g.Access], "hangar people grant")
		}
	}
	return t
}

// AddGrants adds a row for each grant of a principal. Each row begins with the two given cells.
func AddGrants(t *terminal.Table, p adminv2.PrincipalAccess, first, second any) {
	for _, g := range p.Grants {
		t.Row(first, second, g.Summary, g.Rule.Name)
	}
	if p.Inactive != "" {
		t.Row(first, second, "none", "("+p.Inactive+")")
	}
}

// PublicMark returns the mark of a public bucket, which is empty for a private one.
func PublicMark(p *adminv2.PublicAccess) any {
	if p == nil {
		return ""
	}
	return terminal.Warn(p.Label)
}

// Warnings returns a page for standard error.
func Warnings(cmd *cobra.Command) *terminal.Page {
	return terminal.NewPage(cmd.ErrOrStderr(), false, time.Now())
}
