package backupcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func promoteCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "promote", GroupID: "care", Short: "Let a restored or copied store replace its original", Args: cobra.NoArgs,
		Long: `A store that was restored from another store's backup, or that starts from a copy of
its data directory or on another machine, is in standby. It serves clients, but does
not replicate, send events or heartbeats, apply lifecycle rules, order certificates
or continue the original's backups. This command starts all of these, and sends the
changes that were made in standby. It also promotes buckets that were restored singly.

Stop the original first, and never promote the store of a restore drill.`,
		Example: "  hangar promote",
		RunE:    command.Runs(c, adminclient.PromoteStore, printPromotion),
	}
}

func printPromotion(p *terminal.Page, done adminv2.Promotion) {
	switch {
	case len(done.Clusters) > 0:
		p.Line("This store now replaces cluster ", strings.Join(done.Clusters, " and "))
		p.Line("To continue its backups, give this server the same backup settings. Then check: hangar status")
	case done.Copied:
		p.Line("This store now replaces the one from which it was copied")
	case len(done.Buckets) > 0:
		p.Line("No longer in standby: ", strings.Join(done.Buckets, ", "))
	default:
		p.Line("Nothing is in standby")
	}
}

// printStandby tells the operator how a restored store or bucket goes into service.
func (j *job) printStandby(p *terminal.Page, bucket string) {
	p.Line()
	if bucket == "" {
		p.Line("If keys were deleted, disabled or rotated after this backup, do that again here.")
		p.Line()
		p.Line("This store is in standby, because this may be a drill. Replication, events, lifecycle rules,")
		p.Line("heartbeats, certificate orders and the original's backups are suspended.")
	} else {
		p.Line("The bucket is in standby, because this may be a drill. Its replication, events and lifecycle")
		p.Line("rules are suspended.")
	}
	p.Line("If it replaces the original, stop that one, and run:")
	p.Line("  hangar promote", j.storeFlags())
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
