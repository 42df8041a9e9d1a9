package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/domain/setting"
)

func applyCommand(c *command.CLI) *cobra.Command {
	var o apply.Options
	var check, schema bool
	cmd := &cobra.Command{
		Use: "apply FILE", GroupID: "use", Short: "Create and update buckets, keys and policies from a YAML file",
		Long: `Make the store match FILE, or standard input for -. The whole file is validated
first, and a second run changes nothing. Buckets, keys and settings that the file
does not mention are kept. --prune removes the permissions and settings that this
file declared before, and the keys and empty buckets that it created.
See docs/reference/apply-file.md.`,
		Example: "  hangar apply hangar.yaml --dry-run\n  hangar apply hangar.yaml --prune\n  hangar apply --schema > hangar.schema.json",
		Args: func(cmd *cobra.Command, args []string) error {
			if schema {
				return cobra.NoArgs(cmd, args)
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"yaml", "yml", "json"}, cobra.ShellCompDirectiveFilterFileExt),
		RunE: func(cmd *cobra.Command, args []string) error {
			if schema {
				return printSchema(cmd)
			}

			file, err := loadApplyFile(cmd, args[0])
			if err != nil {
				return command.UsageError(err)
			}
			if check {
				return c.Print(cmd, map[string]bool{"valid": true}, func(p *terminal.Page) {
					p.Line("The file is valid: ", terminal.Plural(int64(len(file.Buckets)), "bucket"), ", ", terminal.Plural(int64(len(file.Keys)), "key"), ".")
				})
			}
			return applyFile(c, cmd, file, o)
		},
	}

	f := cmd.Flags()
	f.BoolVar(&o.DryRun, "dry-run", false, "show the differences, and change nothing")
	f.BoolVar(&o.Prune, "prune", false, "remove the permissions, settings, keys and empty buckets that have left this file")
	f.StringArrayVar(&o.Recreate, "recreate-key", nil, "create the key with this `id` again, although it was deleted by hand")
	f.BoolVar(&check, "check", false, "validate the file and its secrets, without a store")
	f.BoolVar(&schema, "schema", false, "print the JSON Schema of such files")
	return c.Dangerous(cmd)
}

func printSchema(cmd *cobra.Command) error {
	text, err := applyfile.Schema()
	if err == nil {
		_, err = cmd.OutOrStdout().Write(text)
	}
	return err
}

func loadApplyFile(cmd *cobra.Command, name string) (*applyfile.File, error) {
	if name == "-" {
		return applyfile.Parse(cmd.InOrStdin(), applyfile.Stdin, os.Getenv)
	}
	return applyfile.Load(name)
}

func warn(cmd *cobra.Command, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(cmd.ErrOrStderr(), terminal.Clean(line))
	}
}

// confirmComplianceLocks asks before the file sets or changes a default retention in compliance mode.
func confirmComplianceLocks(c *command.CLI, cmd *cobra.Command, api *adminclient.Client, file *applyfile.File) error {
	planned, err := apply.Run(cmd.Context(), api, file, apply.Options{DryRun: true})
	for _, change := range planned.Changes {
		if err == nil && change.Field == "objectLock" && strings.Contains(change.To, string(setting.Compliance)) {
			err = c.Confirm(cmd, "Lock every new version of "+change.Resource+" "+change.To+"? Until a lock ends, not even an administrator can delete the version.")
		}
	}
	return err
}

func applyFile(c *command.CLI, cmd *cobra.Command, file *applyfile.File, o apply.Options) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	if !o.DryRun && terminal.Is(cmd.InOrStdin()) {
		if err := confirmComplianceLocks(c, cmd, api, file); err != nil {
			return err
		}
	}

	result, err := apply.Run(cmd.Context(), api, file, o)
	if err != nil && len(result.Changes) == 0 {
		return err
	}
	if err == nil && len(result.Failures) > 0 {
		err = errors.New(strings.Join(result.Failures, "; "))
	}

	return errors.Join(err, c.Print(cmd, result, func(p *terminal.Page) {
		styles := map[apply.Action]func(string) terminal.Cell{apply.Add: terminal.Good, apply.Update: terminal.Warn, apply.Remove: terminal.Bad}
		for _, change := range result.Changes {
			p.Line(styles[change.Action](change.String()))
		}

		for _, notice := range result.Notices {
			p.Line(notice)
		}
		switch count := terminal.Plural(int64(len(result.Changes)), "change"); {
		case o.DryRun && len(result.Changes) > 0:
			p.Line("Dry run: ", count, " to make.")
		case len(result.Changes) > 0:
			p.Line("Made ", count, ".")
		case err == nil:
			p.Line("No changes.")
		}
	}))
}

func exportCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "export", GroupID: "use", Short: "Print all buckets, keys and policies as a file for hangar apply", Args: cobra.NoArgs,
		Long: `Print the store's buckets and keys as YAML for hangar apply. The file has no
secrets: it names an optional environment variable for each. To copy objects too,
use hangar backup.`,
		Example: "  hangar export > hangar.yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.JSON() {
				return command.UsageError(errors.New("hangar export writes YAML only: leave out --json"))
			}

			api, err := c.API()
			if err != nil {
				return err
			}

			file, omitted, err := apply.Export(cmd.Context(), api)
			if err != nil {
				return err
			}
			warn(cmd, omitted)
			return file.WriteYAML(cmd.OutOrStdout())
		},
	}
}
