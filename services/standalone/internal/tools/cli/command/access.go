package command

import (
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// AccessTable returns a table with a row for each grant.
func AccessTable(all []adminv2.PrincipalAccess) *terminal.Table {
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
