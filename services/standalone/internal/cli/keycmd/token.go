package keycmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// TokenCommand returns hangar admin-token. The shell completes --scope from operations, which lists
// the operations of the Admin API.
func TokenCommand(c *command.CLI, operations func() []string) *cobra.Command {
	scopes := func(*command.CLI, *cobra.Command) ([]cobra.Completion, error) {
		return slices.Concat([]string{"*", catalog.ScopeReadOnly, "Metrics"}, operations()), nil
	}

	cmd := &cobra.Command{
		Use: "admin-token", GroupID: "use", Short: "Create, list, change and delete tokens for the Admin API",
		Long: `A token authorizes the Admin API operations in its scope. A token is identified by
its id, a prefix of its id, or its name if that is unique.`,
		Example: "  hangar admin-token create monitoring --scope GetClusterHealth,GetClusterStatus --expires-in 1y\n  hangar admin-token list",
	}
	cmd.AddCommand(tokenCreate(c, scopes), tokenList(c), tokenShow(c), tokenCurrent(c), tokenRename(c), tokenSet(c, scopes), tokenDelete(c), tokenRotate(c))
	return c.CompleteFirstArg(cmd, "TOKEN", tokenNames)
}

func tokenCreate(c *command.CLI, scopes command.Completer) *cobra.Command {
	var scope []string
	var e expiry
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a token and print it, once", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token create monitoring --scope GetClusterHealth,GetClusterStatus --expires-in 1y\n  hangar admin-token create on-call --scope ReadOnly\n  hangar admin-token create colleague --scope '*'",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in := adminv2.TokenChange{Name: &args[0], Scope: &scope}
			if in.Expiration, err = e.moment(time.Now()); err != nil {
				return err
			}
			return command.Run(c, cmd, adminclient.CreateAdminToken(in), printNewToken)
		},
	}
	cmd.Flags().StringSliceVar(&scope, "scope", nil, "operations that the token authorizes, comma separated; ReadOnly for all that change nothing and reveal no secret; '*' for all")
	c.CompleteFlag(cmd, "scope", scopes)
	_ = cmd.MarkFlagRequired("scope") // fails only for a flag that does not exist
	e.flags(cmd, false)
	return cmd
}

func tokenList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List all tokens", Args: cobra.NoArgs,
		Example: "  hangar admin-token list",
		RunE: command.Runs(c, adminclient.ListAdminTokens, func(p *terminal.Page, list []adminv2.TokenInfo) {
			t := terminal.NewTable("ID", "NAME", "CREATED", "STATE", "SCOPE")
			for _, k := range list {
				t.Row(tokenID(k.ID), k.Name, created(p, k.Created), expires(p, k.Expiration, k.Expired), strings.Join(k.Scope, ", "))
			}
			p.Table(t)
		}),
	}
}

// created says when a token was made; those of the configuration do not say.
func created(p *terminal.Page, at *time.Time) string {
	if at == nil {
		return "-"
	}
	return p.Since(*at)
}

// tokenID formats the id of a token. Tokens from the configuration have none.
func tokenID(id *string) string {
	if id == nil || *id == "" {
		return "-"
	}
	return *id
}

func printToken(p *terminal.Page, k adminv2.TokenInfo) {
	printNewToken(p, adminv2.NewToken{TokenInfo: k})
}

func printNewToken(p *terminal.Page, k adminv2.NewToken) {
	t := terminal.NewTable()
	t.Row(terminal.Strong("Token"), k.Name)
	t.Row("ID", tokenID(k.ID))
	t.RowIfSet("Secret", k.SecretToken)
	t.Row("Created", created(p, k.Created))
	t.Row("State", expires(p, k.Expiration, k.Expired))
	t.Row("Scope", strings.Join(k.Scope, ", "))
	p.Table(t)
	if k.SecretToken != "" {
		p.Line()
		p.Line("The secret is not shown again.")
	}
}

func tokenShow(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "info TOKEN", Short: "Show a token, without its secret", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token info monitoring",
		RunE: command.On(c.FindAdminToken, func(cmd *cobra.Command, id string, _ []string) error {
			return command.Run(c, cmd, adminclient.GetAdminTokenInfo.With("id", id), printToken)
		}),
	}
}

func tokenCurrent(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "current", Short: "Show the token that this command uses", Args: cobra.NoArgs,
		Example: "  hangar admin-token current\n  hangar admin-token current --token \"$TOKEN\"",
		RunE:    command.Runs(c, adminclient.GetCurrentAdminTokenInfo, printToken),
	}
}

func tokenRename(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "rename TOKEN NAME", Short: "Rename a token", Args: cobra.ExactArgs(2),
		Example: "  hangar admin-token rename monitoring prometheus",
		RunE: command.On(c.FindAdminToken, func(cmd *cobra.Command, id string, args []string) error {
			return command.Run(c, cmd, adminclient.UpdateAdminToken(adminv2.TokenChange{Name: &args[1]}).With("id", id), printToken)
		}),
	}
}

func tokenSet(c *command.CLI, scopes command.Completer) *cobra.Command {
	var scope []string
	var name string
	var e expiry
	cmd := &cobra.Command{
		Use: "set TOKEN", Short: "Change the scope, name or expiry of a token", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token set monitoring --scope GetClusterHealth --expires-in 30d",
		RunE: command.On(c.FindAdminToken, func(cmd *cobra.Command, id string, _ []string) (err error) {
			in := adminv2.TokenChange{NeverExpires: e.never}
			if name != "" {
				in.Name = &name
			}
			if cmd.Flags().Changed("scope") {
				in.Scope = &scope
			}
			if in.Expiration, err = e.moment(time.Now()); err != nil {
				return err
			}
			return command.Run(c, cmd, adminclient.UpdateAdminToken(in).With("id", id), printToken)
		}),
	}
	cmd.Flags().StringVar(&name, "name", "", "new name")
	cmd.Flags().StringSliceVar(&scope, "scope", nil, "operations that the token authorizes, comma separated; ReadOnly for all that change nothing and reveal no secret; '*' for all")
	c.CompleteFlag(cmd, "scope", scopes)
	e.flags(cmd, true)
	cmd.MarkFlagsOneRequired("name", "scope", "expires-in", "expires-at", "never-expires")
	return cmd
}

func tokenDelete(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "delete TOKEN", Short: "Delete a token; clients using the token are refused at once", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token delete monitoring --yes",
		RunE: command.On(c.FindAdminToken, func(cmd *cobra.Command, id string, args []string) error {
			if err := c.Confirm(cmd, fmt.Sprintf("Delete the admin token %s, so that it is refused?", args[0])); err != nil {
				return err
			}
			return command.Report(c, cmd, adminclient.DeleteAdminToken.With("id", id), "The admin token "+args[0]+" is deleted")
		}),
	})
}

func tokenRotate(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "rotate --data DIR", Short: "Replace the admin token of a server's or cluster's configuration", Args: cobra.NoArgs,
		Long: `Store a new admin token in the data directory of a server, or in the secrets
directory of a cluster. Then restart the server; admin processes follow their token file
within seconds. From then on the old token is refused, and so are its console sessions,
sign-in links and share links. Tokens and keys that it has created stay valid:
review hangar audit.`,
		Example: "  hangar admin-token rotate --data ./data\n  hangar admin-token rotate --data ./secrets",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Dir() == "" {
				return command.UsageError(errors.New("specify the data directory of a server, or the secrets directory of a cluster: hangar admin-token rotate --data DIR"))
			}
			if err := c.Confirm(cmd, "Replace the admin token? A server needs a restart before commands work again."); err != nil {
				return err
			}
			if err := datadir.RotateAdminToken(c.Dir()); err != nil {
				return err
			}

			file := filepath.Join(c.Dir(), datadir.AccessFile)
			return c.Print(cmd, map[string]string{"file": file}, func(p *terminal.Page) {
				p.Line("The new admin token is in " + file + ".")
				p.Line("A server accepts the old one until you restart it. Admin processes that read this directory change within seconds.")
			})
		},
	})
}

func tokenNames(c *command.CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	list, err := command.Fetch(c, cmd, adminclient.ListAdminTokens)
	for _, t := range list {
		if t.ID != nil {
			out = append(out, cobra.CompletionWithDesc(*t.ID, t.Name))
		}
	}
	return out, err
}
