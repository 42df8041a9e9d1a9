package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/kubesecrets"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
)

func initRenewCommand(c *command.CLI) *cobra.Command {
	var prefix string
	var watch bool
	cmd := &cobra.Command{
		Use: "renew --data DIR", Args: cobra.NoArgs,
		Short: "Renew the certificates of hangar init secrets that are due",
		Long: `Reissue each certificate of hangar init secrets that expires within a year or lasts
more than 825 days, and change nothing else. Running processes reload it. Compose,
the Helm chart and the package hangar-services run this command for you.`,
		Example: "  hangar init renew --data ./secrets",
		RunE: func(cmd *cobra.Command, _ []string) error {
			renew := func(dir string) error {
				renewed, err := secrets.Renew(dir)
				for _, name := range renewed {
					fmt.Fprintln(cmd.OutOrStdout(), "Issued a new certificate for", name)
				}
				return err
			}

			if prefix != "" {
				api, err := kubesecrets.InPod()
				if err != nil {
					return err
				}
				return kubesecrets.Edit(cmd.Context(), api, prefix, renew)
			}

			if c.Dir() == "" {
				return command.UsageError(errors.New("specify the secrets directory: hangar init renew --data DIR"))
			}
			for {
				if err := renew(c.Dir()); err != nil || !watch || patience.Sleep(cmd.Context(), time.Hour) != nil {
					return err
				}
			}
		},
	}

	cmd.Flags().StringVar(&prefix, "kubernetes", "", "use the Kubernetes Secrets with this name prefix, instead of --data")
	cmd.Flags().BoolVar(&watch, "watch", false, "keep running, and check every hour")
	cmd.MarkFlagsMutuallyExclusive("kubernetes", "watch")
	return cmd
}
