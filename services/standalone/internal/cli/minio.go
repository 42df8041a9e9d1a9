package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

func minioCommand(c *command.CLI, s Servers) *cobra.Command {
	cmd := &cobra.Command{
		Use: "minio server DIR... [--address ADDR] [--console-address ADDR]", GroupID: "run", Args: cobra.ArbitraryArgs,
		DisableFlagParsing: true, // the flags are MinIO's
		Short:              "Run the whole store as a drop-in replacement for MinIO",
		Long: "Run the whole store with the arguments, MINIO_ variables, ports and defaults of\n" +
			"`minio server`. A link to this binary that is named minio does the same. Directories\n" +
			"in DIR become buckets; Hangar's own data is in DIR/.hangar. HANGAR_ variables\n" +
			"override MINIO_ variables. Buckets and users that MinIO left in DIR are imported at\n" +
			"the first start. See docs/reference/minio-server.md.",
		Example: "  MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=12345678 hangar minio server /data --console-address :9001\n  hangar --data /data status",
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Equal(args, []string{"--version"}) || slices.Equal(args, []string{"-v"}) {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "hangar version", cmd.Root().Version, "as a replacement for MinIO")
				return err
			}
			err := s.MinIO(cmd.Context(), args)
			if errors.Is(err, minio.ErrHelp) {
				return cmd.Help()
			}
			return err
		},
	}
	cmd.AddCommand(minioCleanupCommand(c))
	return cmd
}
