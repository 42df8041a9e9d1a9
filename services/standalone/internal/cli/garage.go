package cli

import (
	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/garage"
)

func garageCommand(s Servers) *cobra.Command {
	return &cobra.Command{
		Use: "garage [-c FILE] COMMAND", GroupID: "run", Args: cobra.ArbitraryArgs,
		DisableFlagParsing: true, // the flags are Garage's
		Short:              "Run and manage the store as a drop-in replacement for one Garage node",
		Long: "Accept the commands, garage.toml and GARAGE_ variables of Garage 2, with the output\n" +
			"and exit codes that its scripts rely on. A link to this binary that is named garage\n" +
			"does the same. HANGAR_ variables override the file. `hangar garage help` lists the\n" +
			"commands. See docs/reference/garage-server.md.",
		Example: "  hangar garage -c garage.toml server --single-node\n  hangar garage -c garage.toml bucket create photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && args[0] == "--help" {
				return cmd.Help()
			}
			line := garage.CommandLine{Version: admin.GarageVersion(cmd.Root().Version), Server: s.Garage, JSONRequest: jsonRequest}
			return line.Run(cmd, args)
		},
	}
}
