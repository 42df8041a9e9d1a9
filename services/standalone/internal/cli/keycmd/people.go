package keycmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// PeopleCommand returns the command `hangar people`.
func PeopleCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "people", GroupID: "use", Short: "Manage single sign-on users and the access of their groups",
		Long: `Manage the people who sign in through the identity provider. A person is
identified by the name or the id that hangar people list shows.`,
		Example: "  hangar people grant family photos write\n  hangar people info ann",
	}
	list := &cobra.Command{
		Use: "list", Short: "List the people who have signed in, and the access of groups", Args: cobra.NoArgs,
		Example: "  hangar people list",
		RunE:    command.Runs(c, adminclient.ListPeople, printPeople),
	}
	info := &cobra.Command{
		Use: "info PERSON", Short: "Show what a person may do, and why", Args: cobra.ExactArgs(1),
		Example: "  hangar people info ann",
		RunE: command.On(personFinder(c), func(cmd *cobra.Command, id string, _ []string) error {
			return command.Run(c, cmd, adminclient.GetPersonInfo.With("id", id), printPerson)
		}),
	}

	cmd.AddCommand(list, info, peopleGrant(c), peopleRevoke(c), peopleReassign(c), peopleLifetime(c))
	cmd.AddCommand(peopleSwitch(c, "disable", "Refuse a person's sign-ins, and permanently end their sessions, keys and links", true))
	cmd.AddCommand(peopleSwitch(c, "enable", "Let a disabled person sign in again", false))
	return cmd
}

// personFinder looks up the id of a person. An id takes precedence, because people choose their names.
func personFinder(c *command.CLI) func(*cobra.Command, string) (string, error) {
	return func(cmd *cobra.Command, word string) (string, error) {
		all, err := command.Fetch(c, cmd, adminclient.ListPeople)
		if err != nil {
			return "", err
		}

		var ids []string
		for _, person := range all.People {
			if person.ID == word {
				return word, nil
			}
			if person.Name == word {
				ids = append(ids, person.ID)
			}
		}
		switch len(ids) {
		case 0:
			return "", command.MissingError("there is no person %q: see hangar people list", word)
		case 1:
			return ids[0], nil
		}
		return "", command.UsageError(fmt.Errorf("several people are named %q: use one of the ids %s", word, strings.Join(ids, ", ")))
	}
}

func peopleSwitch(c *command.CLI, verb, short string, disabled bool) *cobra.Command {
	return &cobra.Command{
		Use: verb + " PERSON", Short: short, Args: cobra.ExactArgs(1),
		Example: "  hangar people " + verb + " ann",
		RunE: command.On(personFinder(c), func(cmd *cobra.Command, id string, args []string) error {
			change := adminclient.UpdateKey(adminv2.KeyChange{Disabled: &disabled}).With("id", id)
			return command.Report(c, cmd, change, args[0]+" is "+verb+"d")
		}),
	}
}

func peopleGrant(c *command.CLI) *cobra.Command {
	extents := map[string]string{"read": "can read", "write": "can read and write", "folder": "each have a private folder in"}
	return &cobra.Command{
		Use: "grant GROUP BUCKET read|write|folder", Short: "Give a group of the identity provider access to a bucket", Args: cobra.ExactArgs(3),
		Long: `Give the members of a group access to a bucket, in place of the group's earlier
access to it. write includes read. folder lets each member read and write only
the folder with their user name.`,
		Example:           "  hangar people grant family photos write\n  hangar people grant family homes folder",
		ValidArgsFunction: c.CompleteArgs(false, command.Words(), command.BucketNames, command.Words("read", "write", "folder")),
		RunE: func(cmd *cobra.Command, args []string) error {
			extent, ok := extents[args[2]]
			if !ok {
				return command.UsageError(fmt.Errorf("the access must be read, write or folder, not %q", args[2]))
			}
			b, err := c.FindBucket(cmd, args[1])
			if err != nil {
				return err
			}
			grant := adminv2.GroupGrant{Group: args[0], BucketID: string(b.ID), Access: args[2]}
			return command.Report(c, cmd, adminclient.SetGroupAccess(grant), fmt.Sprintf("Members of %s %s %s", args[0], extent, args[1]))
		},
	}
}

func peopleRevoke(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "revoke GROUP BUCKET", Short: "Remove a grant that hangar people list shows", Args: cobra.ExactArgs(2),
		Example: "  hangar people revoke family photos",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := command.Fetch(c, cmd, adminclient.ListPeople)
			if err != nil {
				return err
			}

			// The bucket of a grant may have been deleted, so the list comes first.
			grant := adminv2.GroupGrant{Group: args[0], Access: adminv2.NoAccess}
			if i := slices.IndexFunc(all.Grants, func(g adminv2.GroupGrant) bool { return g.Bucket == args[1] }); i >= 0 {
				grant.BucketID = all.Grants[i].BucketID
			} else {
				b, err := c.FindBucket(cmd, args[1])
				if err != nil {
					return err
				}
				grant.BucketID = string(b.ID)
			}
			return command.Report(c, cmd, adminclient.SetGroupAccess(grant), fmt.Sprintf("The group %s has no grant for %s", args[0], args[1]))
		},
	}
}

func peopleReassign(c *command.CLI) *cobra.Command {
	var release bool
	cmd := &cobra.Command{
		Use: "reassign NAME [PERSON]", Short: "Give a user name or email address, with its folders, to another person", Args: cobra.RangeArgs(1, 2),
		Long: `A name belongs to the first account that signed in with it. After this command,
that account loses the name at once. PERSON gets it, with all files in its
folders, at the next sign-in with that name.`,
		Example: "  hangar people reassign carl 'carl (3f9a1c)'\n  hangar people reassign carl --release",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if release == (len(args) == 2) {
				return command.UsageError(errors.New("specify either PERSON or --release"))
			}
			in := adminv2.NameAssignment{Name: args[0], Release: release}
			owner := "the next person who signs in with it"
			if !release {
				owner = args[1]
				in.PersonID, err = personFinder(c)(cmd, owner)
				if err != nil {
					return err
				}
			}

			if err := c.Confirm(cmd, fmt.Sprintf("Give the name %s, with the files in its folders, to %s?", in.Name, owner)); err != nil {
				return err
			}
			return command.Report(c, cmd, adminclient.ReassignName(in), fmt.Sprintf("The name %s belongs to %s", in.Name, owner))
		},
	}
	cmd.Flags().BoolVar(&release, "release", false, "give the name to the next person who signs in with it")
	return c.Dangerous(cmd)
}

func peopleLifetime(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "lifetime DURATION|session", Short: "Set the longest life of people's own keys and share links", Args: cobra.ExactArgs(1),
		Long: `Set the longest life of the access keys and share links that people create. They
outlast a removal at the identity provider, unless you disable the person. With
session, the default, they expire at most 12 hours after the sign-in. A lower
limit also shortens existing keys and links.`,
		Example: "  hangar people lifetime 90d\n  hangar people lifetime session",
		RunE: func(cmd *cobra.Command, args []string) error {
			var in adminv2.CredentialLifetime
			if args[0] != "session" {
				d, err := terminal.ParseDuration(args[0])
				if err != nil {
					return command.UsageError(err)
				}
				if d < time.Hour {
					return command.UsageError(errors.New("the lifetime must be at least an hour"))
				}
				in.Seconds = int64(d / time.Second)
			}
			return command.Report(c, cmd, adminclient.SetCredentialLifetime(in), lifetimeText(in.Seconds))
		},
	}
}

// warnOfDeletedPerson precedes the deletion of a key.
func warnOfDeletedPerson(cmd *cobra.Command, id string) error {
	if !strings.HasPrefix(id, "oidc-") {
		return nil
	}
	p := command.Warnings(cmd)
	p.Line("A person whose key is deleted can sign in again. To keep a person out, use hangar people disable.")
	return p.Flush()
}
