package clustercmd

import (
	"cmp"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// printBackups prints a line for each backup destination that is in use or has a problem.
func printBackups(p *terminal.Page, all []adminv2.BackupSummary) {
	if len(all) == 0 {
		return
	}

	var example string
	t := terminal.NewTable("BACKUP", "DESTINATION", "STATE", "LAST COMPLETE", "NEXT", "WRITTEN BY")
	for _, d := range all {
		name := cmp.Or(d.Name, d.ID)
		writer := "hangar backup"
		if len(d.Hosts) > 0 {
			example = cmp.Or(example, name)
			writer = strings.Join(d.Hosts, " or ")
		}
		next := "-"
		if !d.Next.IsZero() {
			next = d.Next.Local().Format("2006-01-02 15:04")
		}
		state := terminal.Warn(d.State)
		if slices.Contains([]string{adminv2.BackupOK, adminv2.BackupRunning}, d.State) {
			state = terminal.Good(d.State)
		}
		t.Row(name, d.Location, state, p.Since(d.LastComplete), next, writer)
	}

	p.Line()
	p.Table(t)
	for _, d := range all {
		if len(d.Hosts) > 1 && !strings.HasPrefix(d.Location, "s3://") {
			p.Line("Only one machine at a time backs up to ", d.Location, ". If each has its own disk, give them different paths.")
		}
	}
	if example != "" {
		p.Line("To start a backup now: hangar backup ", example)
	}
}
