package keycmd

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func keyEnv(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "env KEY", Short: "Print a key as environment variables for S3 clients", Args: cobra.ExactArgs(1),
		Long: `Print shell commands that export a key and its secret as the environment variables
that aws, restic and the SDKs read: eval "$(hangar key env phone)"`,
		Example: "  hangar key env phone",
		RunE: command.On(c.FindKey, func(cmd *cobra.Command, id string, _ []string) error {
			k, err := command.Fetch(c, cmd, adminclient.GetKeyInfo.With("id", id).With("showSecretKey", "true"))
			if err != nil {
				return err
			}
			if k.SecretAccessKey == nil {
				return errors.New("this admin token may not see secrets")
			}

			all, err := command.Fetch(c, cmd, adminclient.GetNodeInfo.With("node", "self"))
			if err != nil {
				return err
			}

			var at adminv2.NodeInfo
			for _, self := range all.Success {
				at = self
			}

			dir := adminclient.DataDir(c.Dir(), os.Environ())
			kept, _ := datadir.ReadAccess(dir) // absent when run on another machine
			endpoint := cmp.Or(at.ConnectionParameters.S3Endpoint, kept.PublicS3, kept.S3Endpoint)
			var ca string
			if kept.CA != "" && (endpoint == kept.S3Endpoint || balancerUsesCA(dir, kept, endpoint)) {
				if ca, err = c.UserPath(kept.CA); err != nil {
					return err
				}
			}
			if endpoint == "" { // clients would then send their requests to Amazon S3
				if _, err := fmt.Fprintln(cmd.ErrOrStderr(), "The S3 endpoint is unknown: set AWS_ENDPOINT_URL yourself, or HANGAR_CONSOLE_S3_URL on the admin service."); err != nil {
					return err
				}
			}

			return printEnv(cmd.OutOrStdout(), [][2]string{
				{"AWS_ACCESS_KEY_ID", k.AccessKeyID}, {"AWS_SECRET_ACCESS_KEY", *k.SecretAccessKey}, {"AWS_DEFAULT_REGION", at.ConnectionParameters.Region},
				{"AWS_ENDPOINT_URL", endpoint}, {"AWS_CA_BUNDLE", ca},
			})
		}),
	}
}

// balancerUsesCA reports whether endpoint is another name of the Compose balancer, and its certificate
// is from the cluster's CA.
func balancerUsesCA(dir string, kept datadir.Access, endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil || !strings.HasSuffix(kept.S3Endpoint, ":"+cmp.Or(u.Port(), "443")) {
		return false
	}

	if slices.Contains(strings.Split(os.Getenv("HANGAR_TLS_DOMAIN"), ","), u.Hostname()) {
		return false // the balancer prefers a certificate from Let's Encrypt
	}

	file := filepath.Join(dir, "balancer", "tls.pem")
	pair, err := smallfile.KeyPair(file, file)
	if err != nil {
		return false
	}

	roots := x509.NewCertPool()
	ca, err := smallfile.Read(filepath.Join(dir, kept.CA))
	if err != nil || !roots.AppendCertsFromPEM(ca) {
		return false
	}

	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: u.Hostname()})
	return err == nil
}

// printEnv writes shell export commands, with quoting that is safe for any value. Empty values are
// skipped.
func printEnv(w io.Writer, all [][2]string) error {
	for _, v := range all {
		if v[1] == "" {
			continue
		}
		if _, err := fmt.Fprintf(w, "export %s=%s\n", v[0], shell.AlwaysQuote(v[1])); err != nil {
			return err
		}
	}
	return nil
}
