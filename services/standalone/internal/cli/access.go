package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func accessCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "access", GroupID: "use", Short: "Show who can access a bucket, and why a request is denied",
		Long: `Analyze access with the code that authorizes real requests. The results cover bucket
permissions, all kinds of policies, ACLs, websites and public access blocks.`,
		Example: "  hangar access list photos\n  hangar access check phone write photos/2026/a.jpg",
	}

	cmd.AddCommand(accessCheck(c), accessDenials(c), accessPreviewUpgrade(c), &cobra.Command{
		Use: "list BUCKET", Short: "List everyone who can read, write or administer a bucket", Args: cobra.ExactArgs(1),
		ValidArgsFunction: c.CompleteArgs(false, command.BucketNames),
		Example:           "  hangar access list photos\n  hangar access list photos --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.Run(c, cmd, adminclient.ListBucketAccess.With("bucket", args[0]), func(p *terminal.Page, b adminv2.BucketAccess) {
				p.List(command.AccessTable(b.Principals, b.GroupGrants...), "The bucket is private, and no key has access.")
				p.Line()
				p.Line("HANGAR_ADMIN_TOKEN has full access. For other administrators, see hangar admin-token list.")
			})
		},
	})
	return cmd
}

func accessCheck(c *command.CLI) *cobra.Command {
	var conditions []string
	cmd := &cobra.Command{
		Use: "check KEY ACTION [BUCKET[/OBJECT]]", Short: "Simulate a request, and name the rule that decides it", Args: cobra.RangeArgs(2, 3),
		Long: `Simulate a request, and name the grants or statements that decide it. KEY may be
anonymous, the name of a single sign-on user, token:NAME for an admin token, or
HANGAR_ADMIN_TOKEN. The exit code is 0 only if the request is allowed.

ACTION is read, list, write, delete, administer, website, or a policy action such
as s3:GetObject or k2v:ReadItem. For a listing, OBJECT is the prefix. No bucket is
needed for STS (sts:AssumeRole), for mc admin (admin:ListUsers), or for an operation
of the Admin API and the console (api:CreateKey).`,
		ValidArgsFunction: c.CompleteArgs(false, command.KeyNames, command.Words("read", "list", "write", "delete", "administer", "website"), command.BucketNames),
		Example: `  hangar access check phone s3:PutObject photos/a.jpg
  hangar access check anonymous read photos/a.jpg --condition aws:SourceIp=192.0.2.7
  hangar access check token:on-call api:DeleteBucket`,
		RunE: func(cmd *cobra.Command, args []string) error {
			in := adminv2.AccessCheck{Action: args[1], Conditions: map[string][]string{}}
			if len(args) > 2 {
				in.Bucket, in.Object, _ = strings.Cut(strings.TrimPrefix(args[2], "s3://"), "/")
			}
			for _, text := range conditions {
				name, value, ok := strings.Cut(text, "=")
				if !ok {
					return command.UsageError(fmt.Errorf("--condition %q: want NAME=VALUE", text))
				}
				in.Conditions[name] = append(in.Conditions[name], value)
			}

			if err := setCaller(c, cmd, &in, args[0]); err != nil {
				return err
			}

			d, err := command.Fetch(c, cmd, adminclient.CheckAccess(in))
			if err != nil {
				return err
			}
			if err := c.Print(cmd, d, func(p *terminal.Page) { printDecision(p, d) }); err != nil || d.Allowed {
				return err
			}
			return errors.New("access denied")
		},
	}
	cmd.Flags().StringArrayVar(&conditions, "condition", nil, "the value of a condition key, such as aws:SecureTransport=true (repeatable)")
	return cmd
}

// setCaller resolves the argument KEY of a check.
func setCaller(c *command.CLI, cmd *cobra.Command, in *adminv2.AccessCheck, word string) (err error) {
	switch token, isToken := strings.CutPrefix(word, "token:"); {
	case word == adminv2.PrincipalAnonymous:
	case token == catalog.ConfiguredTokenName:
		in.AdminTokenID = token
	case isToken:
		in.AdminTokenID, err = c.FindAdminToken(cmd, token)
	default:
		in.AccessKeyID, err = findKeyOrPerson(c, cmd, word)
	}
	return err
}

// findKeyOrPerson is like CLI.FindKey, and also accepts the plain name of a single sign-on user.
func findKeyOrPerson(c *command.CLI, cmd *cobra.Command, word string) (string, error) {
	id, err := c.FindKey(cmd, word)
	if err != nil {
		if id, missing := c.FindKey(cmd, catalog.PersonPrefix+word); missing == nil {
			return id, nil
		}
	}
	return id, err
}

func printDecision(p *terminal.Page, d adminv2.AccessDecision) {
	if d.Allowed {
		p.Line(terminal.Good(d.Reason))
	} else {
		p.Line(terminal.Bad(d.Reason))
	}

	for _, r := range d.Rules {
		p.Line("  by ", r.Name)
		if len(r.Statement) > 0 {
			p.Line("    ", terminal.Faint(valueText(r.Statement)))
		}
	}

	if len(d.Conditions) > 0 {
		p.Line("Condition values (set them with --condition):")
	}
	for _, name := range slices.Sorted(maps.Keys(d.Conditions)) {
		p.Line("  ", name, " = ", cmp.Or(strings.Join(d.Conditions[name], ", "), "(absent)"))
	}

	for _, note := range d.Notes {
		p.Line(note)
	}
}

func accessDenials(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "denials [REQUEST-ID]", Aliases: []string{"why", "explain"}, Short: "Show why recent requests were denied", Args: cobra.MaximumNArgs(1),
		Long: `Show the latest denied requests with their reasons, or the one with the RequestId
from a client's error. They come from the request record: see hangar request.`,
		Example: "  hangar access denials\n  hangar access denials 5F3C0A91D27E44B8",
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := command.Fetch(c, cmd, adminclient.ListDenials.WithQuery(url.Values{"requestId": args}))
			if err != nil {
				return err
			}

			err = c.Print(cmd, found, func(p *terminal.Page) {
				for i := range found.Entries {
					printEntry(p, &found.Entries[i])
				}
				if len(found.Entries)+len(found.Warnings)+len(args) == 0 {
					p.Line("The request record has no denied request.")
				}
			})

			switch {
			case err != nil, len(args) > 0 && len(found.Entries) > 0:
				return err
			case len(found.Warnings) > 0:
				return command.PartialError(errors.New(strings.Join(found.Warnings, "; ")))
			case len(args) > 0:
				return command.MissingError("the request record has no denial with the id %q: for other failures, see hangar request", args[0])
			}
			return nil
		},
	}
}
