package garage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func (c *CommandLine) tokenCommand() *cobra.Command {
	list := c.remote("list", "List the admin tokens", cobra.NoArgs, func(s session, _ []string) error {
		return show(s, adminclient.ListAdminTokens, printTokens)
	})
	info := c.remote("info TOKEN", "Show a token", cobra.ExactArgs(1), func(s session, args []string) error {
		return show(s, adminclient.GetAdminTokenInfo.With("search", args[0]), printToken)
	})
	rename := c.remote("rename TOKEN NAME", "Rename a token", cobra.ExactArgs(2), func(s session, args []string) error {
		token, err := findToken(s, args[0])
		if err != nil {
			return err
		}
		return show(s, adminclient.UpdateAdminToken(adminv2.TokenChange{Name: &args[1]}).With("id", *token.ID), printToken)
	})
	remove := c.remote("delete TOKEN", "Delete a token", cobra.ExactArgs(1), func(s session, args []string) error {
		token, err := findToken(s, args[0])
		if err != nil {
			return err
		}
		return report(s, adminclient.DeleteAdminToken.With("id", *token.ID), "Admin API token has been deleted.")
	})
	return group("admin-token", "Manage admin tokens", list, info, rename, confirmed(remove), c.createTokenCommand(), c.setTokenCommand(),
		confirmed(c.remote("delete-expired", "Delete the expired tokens", cobra.NoArgs, deleteExpiredTokens)))
}

// findToken returns a stored token, which has an id.
func findToken(s session, pattern string) (adminv2.TokenInfo, error) {
	token, err := fetch(s, adminclient.GetAdminTokenInfo.With("search", pattern))
	if err == nil && token.ID == nil {
		err = errors.New("this token is set in the configuration: change it there")
	}
	return token, err
}

func splitScope(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func (c *CommandLine) createTokenCommand() *cobra.Command {
	var expiresIn, scope string
	var quiet bool
	cmd := c.remote("create [NAME]", "Create a token", cobra.MaximumNArgs(1), func(s session, args []string) error {
		expiration, err := parseExpiration(expiresIn)
		if err != nil {
			return err
		}
		change := adminv2.TokenChange{Expiration: expiration, Scope: new(splitScope(scope))}
		if len(args) > 0 {
			change.Name = &args[0]
		}

		return show(s, adminclient.CreateAdminToken(change), func(w io.Writer, token adminv2.NewToken) {
			if quiet {
				fmt.Fprintln(w, token.SecretToken)
				return
			}
			fmt.Fprintf(w, "The secret bearer token is shown only once:\n\n  %s\n\n", token.SecretToken)
			printToken(w, token.TokenInfo)
		})
	})
	cmd.Flags().StringVar(&expiresIn, "expires-in", "", "lifetime, such as 30d")
	cmd.Flags().StringVar(&scope, "scope", "*", "allowed operations, comma separated")
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "print only the token")
	return cmd
}

func (c *CommandLine) setTokenCommand() *cobra.Command {
	var expiresIn, scope string
	var never bool
	cmd := c.remote("set TOKEN", "Change the expiration or scope of a token", cobra.ExactArgs(1), func(s session, args []string) error {
		expiration, err := parseExpiration(expiresIn)
		if err != nil {
			return err
		}
		token, err := findToken(s, args[0])
		if err != nil {
			return err
		}

		change := adminv2.TokenChange{Expiration: expiration, NeverExpires: never}
		if s.Flags().Changed("scope") {
			change.Scope = new(changeScope(token.Scope, scope))
		}
		return show(s, adminclient.UpdateAdminToken(change).With("id", *token.ID), printToken)
	})
	cmd.Flags().StringVar(&expiresIn, "expires-in", "", "lifetime from now, such as 30d")
	cmd.Flags().BoolVar(&never, "never-expires", false, "remove the expiration")
	cmd.Flags().StringVar(&scope, "scope", "", "allowed operations, comma separated; a leading + adds them, and a leading - removes them")
	return cmd
}

func changeScope(current []string, flag string) []string {
	named := splitScope(strings.TrimLeft(flag, "+-"))
	others := slices.DeleteFunc(current, func(operation string) bool { return slices.Contains(named, operation) })
	switch {
	case strings.HasPrefix(flag, "+"):
		return append(others, named...)
	case strings.HasPrefix(flag, "-"):
		return others
	}
	return named
}

func deleteExpiredTokens(s session, _ []string) error {
	tokens, err := fetch(s, adminclient.ListAdminTokens)
	if err != nil {
		return err
	}
	tokens = slices.DeleteFunc(tokens, func(t adminv2.TokenInfo) bool { return !t.Expired || t.ID == nil })
	for _, t := range tokens {
		if _, err := fetch(s, adminclient.DeleteAdminToken.With("id", *t.ID)); err != nil {
			return err
		}
	}
	fmt.Fprintln(s.out, len(tokens), "tokens have been deleted.")
	return nil
}

func printTokens(w io.Writer, tokens []adminv2.TokenInfo) {
	t := table{{"ID", "Created", "Name", "Expiration", "Scope"}}
	for _, token := range tokens {
		id, created := "-", "-"
		if token.ID != nil && token.Created != nil {
			id, created = *token.ID, formatDate(*token.Created)
		}
		expiration := formatExpiration(token.Expiration)
		if token.Expired {
			expiration = "expired"
		}
		t.add(id, created, token.Name, expiration, abbreviate(token.Scope))
	}
	t.print(w)
}

func printToken(w io.Writer, token adminv2.TokenInfo) {
	var t table
	t.add("Token ID:", orUnknown(token.ID))
	t.add("Token name:", token.Name)
	if token.Created != nil {
		t.add("Created:", formatTime(*token.Created))
	}
	t.add("Validity:", formatValidity(token.Expired))
	t.add("Expiration:", formatExpiration(token.Expiration))
	t.add()
	t.addList("Scope:", token.Scope)
	fmt.Fprintln(w, "==== ADMINISTRATION TOKEN INFORMATION ====")
	t.print(w)
}
