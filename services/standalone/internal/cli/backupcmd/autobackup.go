package backupcmd

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/backup/autobackup"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/work"
)

func autobackupCommand(c *command.CLI) *cobra.Command {
	var optional bool
	cmd := &cobra.Command{
		Use: "autobackup", GroupID: "run", Short: "Run the scheduled backups of a cluster of separate processes", Args: cobra.NoArgs,
		Long: `Back up, prune and verify on schedule, as hangar server does. Run one such process
beside a cluster of separate services. It reads HANGAR_BACKUP_DESTINATIONS_FILE,
HANGAR_BACKUP_TO, the other HANGAR_BACKUP_ settings and HANGAR_MAINTENANCE_WINDOW.`,
		Example: "  hangar autobackup --endpoint https://admin.example.org:3903",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var settings struct {
				Backup autobackup.Config
				Window work.Window `env:"HANGAR_MAINTENANCE_WINDOW" envDefault:"03:00"`
			}

			// Settings for the services are ignored, but a misspelt backup setting is an error.
			environ := slices.DeleteFunc(os.Environ(), func(e string) bool {
				return !strings.HasPrefix(e, "HANGAR_BACKUP_") && !strings.HasPrefix(e, "HANGAR_MAINTENANCE_")
			})
			if err := config.Parse(&settings, environ); err != nil {
				return command.UsageError(err)
			}
			if !settings.Backup.IsSet() && optional {
				cmd.PrintErrln("No backups are made, because HANGAR_BACKUP_TO is not set.")
				<-cmd.Context().Done()
				return nil
			}

			if !settings.Backup.IsSet() {
				return command.UsageError(errors.New("set HANGAR_BACKUP_TO to a directory or to s3://BUCKET/FOLDER, or set HANGAR_BACKUP_DESTINATIONS_FILE"))
			}
			api, err := c.API()
			if err = errors.Join(err, settings.Backup.Validate()); err != nil {
				return err
			}

			log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
			r := autobackup.Runner{Config: settings.Backup, Self: "hangar autobackup", API: api, Window: settings.Window, Log: log}
			return r.Run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&optional, "optional", false, "stay idle instead of failing if no destination is set")
	return cmd
}
