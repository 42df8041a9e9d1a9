package keycmd

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/tools/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/tools/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func tokenCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "admin-token", GroupID: "use", Short: "Create, list, change and delete tokens for the Admin API",
		Long: `A token authorizes the Admin API operations in its scope. A token is identified by
its id, a prefix of its id, or its name if that is unique.`,
		Example: "  hangar admin-token create monitoring --scope GetClusterHealth,GetClusterStatus --expires-in 1y\n  hangar admin-token list",
	}
	cmd.AddCommand(tokenCreate(c), tokenList(c), tokenShow(c), tokenCurrent(c), tokenRename(c), tokenSet(c), tokenDelete(c))
	return cmd
}

func tokenCreate(c *command.CLI) *cobra.Command {
	var scope []string
	var e expiry
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a token and print it, once", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token create monitoring --scope GetClusterHealth,GetClusterStatus --expires-in 1y\n  hangar admin-token create colleague --scope '*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			in := adminv2.TokenChange{Name: &args[0], Scope: &scope}
			var err error
			if in.Expiration, err = e.moment(time.Now()); err != nil {
				return err
			}
			return command.ShowPost(c, cmd, "CreateAdminToken", nil, in, printToken)
		},
	}
	cmd.Flags().StringSliceVar(&scope, "scope", nil, "operations that the token authorizes, comma separated; '*' for all")
	c.CompleteFlag(cmd, "scope", OperationNames("*", "Metrics"))
	_ = cmd.MarkFlagRequired("scope") // fails only for a flag that does not exist
	e.flags(cmd, false)
	return cmd
}

func tokenList(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List all tokens", Args: cobra.NoArgs,
		Example: "  hangar admin-token list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.ShowGet(c, cmd, "ListAdminTokens", nil, func(p *terminal.Page, list []adminv2.TokenInfo) {
				t := terminal.NewTable("ID", "NAME", "CREATED", "STATE", "SCOPE")
				for _, k := range list {
					t.Row(tokenID(k.ID), k.Name, created(p, k.Created), expires(p, k.Expiration, k.Expired), strings.Join(k.Scope, ", "))
				}
				p.Table(t)
			})
		},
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

func printToken(p *terminal.Page, k adminv2.NewToken) {
	t := terminal.NewTable()
	t.Row(terminal.Strong("Token"), k.Name)
	t.Row("ID", tokenID(k.ID))
	if k.SecretToken != "" {
		t.Row("Secret", k.SecretToken)
	}
	t.Row("Created", created(p, k.Created))
	t.Row("State", expires(p, k.Expiration, k.Expired))
	t.Row("Scope", strings.Join(k.Scope, ", "))
	if p.Table(t); k.SecretToken != "" {
		p.Line()
		p.Line("The secret is not shown again.")
	}
}

// onToken is a command about one token: do gets its id.
func onToken(c *command.CLI, cmd *cobra.Command, do func(cmd *cobra.Command, id string, args []string) (adminclient.Answer, error)) *cobra.Command {
	cmd.ValidArgsFunction = c.CompleteArgs(false, tokenNames, nil)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := c.FindAdminToken(cmd, args[0])
		if err != nil {
			return err
		}
		a, err := do(cmd, id, args)
		if err != nil {
			return err
		}
		return command.Show(c, cmd, a, printToken)
	}
	return cmd
}

func tokenShow(c *command.CLI) *cobra.Command {
	return onToken(c, &cobra.Command{
		Use: "info TOKEN", Short: "Show a token, without its secret", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token info monitoring",
	}, func(cmd *cobra.Command, id string, _ []string) (adminclient.Answer, error) {
		return c.Get(cmd, "GetAdminTokenInfo", url.Values{"id": {id}})
	})
}

func tokenCurrent(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "current", Short: "Show the token that this command uses", Args: cobra.NoArgs,
		Example: "  hangar admin-token current\n  hangar admin-token current --token \"$TOKEN\"",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.ShowGet(c, cmd, "GetCurrentAdminTokenInfo", nil, printToken)
		},
	}
}

func tokenRename(c *command.CLI) *cobra.Command {
	return onToken(c, &cobra.Command{
		Use: "rename TOKEN NAME", Short: "Rename a token", Args: cobra.ExactArgs(2),
		Example: "  hangar admin-token rename monitoring prometheus",
	}, func(cmd *cobra.Command, id string, args []string) (adminclient.Answer, error) {
		return c.Post(cmd, "UpdateAdminToken", url.Values{"id": {id}}, adminv2.TokenChange{Name: &args[1]})
	})
}

func tokenSet(c *command.CLI) *cobra.Command {
	var scope []string
	var name string
	var e expiry
	cmd := onToken(c, &cobra.Command{
		Use: "set TOKEN", Short: "Change the scope, name or expiry of a token", Args: cobra.ExactArgs(1),
		Example: "  hangar admin-token set monitoring --scope GetClusterHealth --expires-in 30d",
	}, func(cmd *cobra.Command, id string, _ []string) (adminclient.Answer, error) {
		in := adminv2.TokenChange{NeverExpires: e.never}
		if name != "" {
			in.Name = &name
		}
		if cmd.Flags().Changed("scope") {
			in.Scope = &scope
		}
		var err error
		if in.Expiration, err = e.moment(time.Now()); err != nil {
			return adminclient.Answer{}, err
		}
		return c.Post(cmd, "UpdateAdminToken", url.Values{"id": {id}}, in)
	})
	cmd.Flags().StringVar(&name, "name", "", "new name")
	cmd.Flags().StringSliceVar(&scope, "scope", nil, "operations that the token authorizes, comma separated; '*' for all")
	c.CompleteFlag(cmd, "scope", OperationNames("*", "Metrics"))
	e.flags(cmd, true)
	cmd.MarkFlagsOneRequired("name", "scope", "expires-in", "expires-at", "never-expires")
	return cmd
}

func tokenDelete(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "delete TOKEN", Short: "Delete a token; clients using the token are refused at once", Args: cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteArgs(false, tokenNames),
		Example:           "  hangar admin-token delete monitoring --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := c.FindAdminToken(cmd, args[0])
			if err != nil {
				return err
			}
			if err := c.Confirm(cmd, fmt.Sprintf("Delete the admin token %s, so that it is refused?", args[0])); err != nil {
				return err
			}
			return command.ShowPost(c, cmd, "DeleteAdminToken", url.Values{"id": {id}}, nil, command.Message("The admin token "+args[0]+" is deleted"))
		},
	})
}

func tokenNames(c *command.CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	list, err := command.Fetch[[]adminv2.NewToken](c, cmd, "ListAdminTokens", nil)
	for _, t := range list {
		if t.ID != nil {
			out = append(out, cobra.CompletionWithDesc(*t.ID, t.Name))
		}
	}
	return out, err
}

// OperationNames completes the given words and the names of the Admin API's operations.
func OperationNames(words ...string) command.Completer {
	return func(*command.CLI, *cobra.Command) ([]cobra.Completion, error) {
		return slices.Concat(words, slices.Sorted(maps.Keys(admin.Operations()))), nil
	}
}
