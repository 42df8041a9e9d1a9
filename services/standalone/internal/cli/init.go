package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/kubesecrets"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

func initCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "init", GroupID: "cluster", Short: "Prepare a cluster of separate processes",
		Long: `A cluster of separate processes, in containers or on several machines, needs
certificates and passwords before it starts, and a layout once it runs. The
commands can be repeated: they keep existing secrets and an existing layout.`,
		Example: "  hangar init secrets --data ./secrets --host s3.example.org\n  hangar init cluster --data ./secrets --meta 3 --blocks 3",
	}
	cmd.AddCommand(initSecretsCommand(c), initClusterCommand(c), initRenewCommand(c), initIdleCommand(), initComposeCommand())
	return cmd
}

// initIdleCommand keeps a container running, so that commands can be executed in it.
func initIdleCommand() *cobra.Command {
	return &cobra.Command{
		Use: "idle", Args: cobra.NoArgs, Hidden: true, Short: "Wait for a signal, as the main process of a container",
		Example: "  hangar init idle",
		Run: func(cmd *cobra.Command, _ []string) {
			cmd.PrintErrln("This container waits for commands, such as: docker compose exec cli hangar status")
			<-cmd.Context().Done()
		},
	}
}

func initSecretsCommand(c *command.CLI) *cobra.Command {
	var o secrets.Options
	var inKubernetes string
	cmd := &cobra.Command{
		Use: "secrets --data DIR", Args: cobra.NoArgs,
		Short: "Generate certificates, passwords and NATS permissions",
		Long: `Generate the secrets of a cluster: a directory for each service with its NATS
password and its certificate, and in DIR/nats the users and their permissions as a
NATS server configuration. Files have mode 0600. Existing files are kept, with two
exceptions: the permissions are updated for this version, and a certificate is
reissued, keeping its names, if it lacks a name or is in the last of its two years.
Running processes reload new certificates and passwords. For unattended renewal,
see hangar init renew.

In a Kubernetes pod, --kubernetes NAME stores them in Secrets instead, one for each
directory: NAME-nats and so on.`,
		Example: "  hangar init secrets --data ./secrets --host s3.example.org\n  hangar init secrets --data ./secrets --new-password gateway",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if inKubernetes != "" {
				api, err := kubesecrets.InPod()
				if err != nil {
					return err
				}
				return kubesecrets.Update(cmd.Context(), api, inKubernetes, func(dir string) error {
					o.Dir = dir
					return secrets.Make(o)
				})
			}
			if c.Dir() == "" {
				return command.UsageError(fmt.Errorf("specify a directory for the secrets: hangar init secrets --data DIR"))
			}
			o.Dir = c.Dir()
			o.Notices = cmd.ErrOrStderr()
			return secrets.Make(o)
		},
	}
	cmd.Flags().StringSliceVar(&o.Hosts, "host", nil, "additional host names or addresses of the S3 endpoint and the Admin API")
	cmd.Flags().StringSliceVar(&o.NATSHosts, "nats-host", nil, "additional host names of the NATS servers")
	cmd.Flags().StringVar(&inKubernetes, "kubernetes", "", "store them in Kubernetes Secrets with this name prefix, instead of in --data")
	cmd.Flags().StringVar(&o.S3Endpoint, "s3", "", "URL of the S3 endpoint to show to users (default: unchanged, initially https://127.0.0.1:3900)")
	cmd.Flags().StringVar(&o.K2VEndpoint, "k2v", "", "URL of the K2V API, for the command line (default: unchanged, initially https://127.0.0.1:3904)")
	cmd.Flags().StringVar(&o.AdminEndpoint, "admin", "", "URL of the Admin API, or several with commas, for the command line (default: unchanged, initially https://127.0.0.1:3903)")
	cmd.Flags().StringVar(&o.Region, "region", "", "region of the cluster, for clients (default: unchanged, initially hangar)")
	cmd.Flags().BoolVar(&o.Renew, "renew", false, "reissue all certificates now")
	cmd.Flags().StringSliceVar(&o.NewPasswords, "new-password", nil, "rotate the NATS password of gateway, meta, blocks or admin; the old password stays valid for a day")
	c.CompleteFlag(cmd, "new-password", command.Words("gateway", "meta", "blocks", "admin"))
	cmd.Flags().IntVar(&o.Owner, "owner", -1, "user id that the processes run with; -1 means yours")
	return cmd
}

func initClusterCommand(c *command.CLI) *cobra.Command {
	var meta, blocks int
	var bucket, s3 string
	var ofDisks, quiet bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "cluster --data DIR", Args: cobra.NoArgs,
		Short: "Apply the first layout of a running cluster, and print how to connect",
		Long: `Wait for the storage nodes, apply the first layout with each node in the zone that
it reports, create the access key of DIR/credentials.json if it is missing, and
print how to connect. An existing layout is not changed.`,
		Example: "  hangar init cluster --data ./secrets --meta 3 --blocks 3",
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := datadir.ReadAccess(c.Dir())
			if err != nil {
				return fmt.Errorf("run hangar init secrets first: %w", err)
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), wait)
			defer cancel()
			made, err := birth.Make(ctx, birth.Cluster{
				API: api, Meta: meta, Blocks: blocks, OfDisks: ofDisks,
				AccessKey: a.AccessKey, SecretKey: a.SecretKey, Bucket: bucket,
			})
			if err != nil {
				return err
			}
			if err := birth.Poll(ctx, func() error { return serves(ctx, cmp.Or(s3, a.S3Endpoint)) }); err != nil {
				return fmt.Errorf("the S3 endpoint: %w", err)
			}
			if quiet {
				return nil
			}
			greet(cmd, c.Dir(), a, made.Key, api.Console(ctx, cmd.OutOrStdout()))
			if made.KeyDeleted {
				fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n", birth.KeyDeleted(a.AccessKey))
			}
			if len(made.Idle) > 0 {
				fmt.Fprint(cmd.OutOrStdout(), "Some nodes have no role and store nothing. To give them one:\n\n")
				for _, n := range made.Idle {
					fmt.Fprintf(cmd.OutOrStdout(), "  bin/hangar --data %s layout assign %s --capacity 1TiB\n", shell.Path(c.Dir()), command.ShortID(n))
				}
				fmt.Fprintf(cmd.OutOrStdout(), "  bin/hangar --data %s layout apply --wait\n\n", shell.Path(c.Dir()))
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&meta, "meta", 3, "metadata nodes to wait for")
	cmd.Flags().IntVar(&blocks, "blocks", 3, "block nodes to wait for")
	cmd.Flags().BoolVar(&ofDisks, "disks", false, "give each node the capacity of its disk (default: equal capacities; only their ratio matters)")
	cmd.Flags().BoolVar(&quiet, "quiet", false, "print only errors; the normal output contains the secret key")
	cmd.Flags().StringVar(&bucket, "bucket", "", "bucket to create on the first run")
	cmd.Flags().StringVar(&s3, "s3", "", "URL at which this command checks the S3 endpoint (default: from credentials.json)")
	wait = 2 * time.Minute
	cmd.Flags().Var(terminal.Span{To: &wait}, "wait", "timeout")
	return cmd
}

// serves returns nil once an S3 endpoint has an answer, if only a refusal. It sends no
// credentials and accepts any certificate, because the operator's own names no internal address.
func serves(ctx context.Context, endpoint string) error {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true} //nolint:gosec // see above
	client := &http.Client{Transport: transport}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError {
		return fmt.Errorf("%s answers %s", endpoint, resp.Status)
	}
	return nil
}

// greet says how to use the cluster, with the secret if it is new: later starts
// write into somebody's log.
func greet(cmd *cobra.Command, dir string, a datadir.Access, made bool, console string) {
	ca, file := filepath.Join(dir, a.CA), filepath.Join(dir, datadir.AccessFile)
	secretWord := shell.AlwaysQuote(a.SecretKey)
	if !made {
		a.SecretKey = "(in " + file + ")"
		secretWord = fmt.Sprintf(`"$(sed -n 's/.*"secretKey": "\(.*\)".*/\1/p' %s)"`, shell.Path(file))
	}
	fmt.Fprintf(cmd.OutOrStdout(), `
The cluster is ready.

  S3 endpoint   %s
  Region        %s
  Access key    %s
  Secret key    %s
  Admin API     %s (token in %s)
  Console       %s
  Certificate   %s

Try:

  export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_DEFAULT_REGION=%s AWS_CA_BUNDLE=%s
  aws --endpoint-url %s s3 mb s3://first-bucket
  aws --endpoint-url %s s3 cp README.md s3://first-bucket/
  bin/hangar --data %s status
  bin/hangar --data %s console      # prints a link that signs in at the web console

`, a.S3Endpoint, a.Region, a.AccessKey, a.SecretKey, a.AdminEndpoint, file, console, ca,
		shell.Quote(a.AccessKey), secretWord, shell.Quote(a.Region), shell.Path(ca), shell.Quote(a.S3Endpoint), shell.Quote(a.S3Endpoint), shell.Path(dir), shell.Path(dir))
}
