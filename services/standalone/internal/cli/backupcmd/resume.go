package backupcmd

import (
	"cmp"
	"strings"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// printResumption says how a store that was restored from another one continues that store's backups.
func (j *job) printResumption(p *terminal.Page) {
	var names []string
	// Without the status, which the token may not permit, the general advice applies.
	if status, err := command.Fetch(j.cli, j.cmd, adminclient.GetBackupStatus); err == nil {
		for _, d := range status.Destinations {
			if len(d.Runners()) > 0 {
				names = append(names, cmp.Or(d.Runners()[0].Name, d.ID)+j.storeFlags()+"    # "+d.Location)
			}
		}
	}

	p.Line()
	p.Line("This store does not continue the old store's backups by itself, because this may be a drill.")
	if len(names) == 0 {
		p.Line("If it replaces the old store, give the server the same HANGAR_BACKUP_TO or")
		p.Line("HANGAR_BACKUP_DESTINATIONS_FILE, restart it, and resume the backups of each destination with:")
		names = []string{"DEST" + j.storeFlags()}
	} else {
		p.Line("If it replaces the old store, resume the backups with:")
	}
	for _, name := range names {
		p.Line("  hangar backup ", name)
	}
}

// storeFlags repeats the flags that have selected the store, so that a printed command reaches the same one.
func (j *job) storeFlags() string {
	var flags strings.Builder
	for _, name := range []string{"data", "endpoint", "ca"} {
		if j.cmd.Flags().Changed(name) {
			flags.WriteString(" --" + name + " " + shell.Path(j.cmd.Flag(name).Value.String()))
		}
	}
	return flags.String()
}
