package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// upgradePreview is the output of hangar access preview-upgrade.
type upgradePreview struct {
	Losses []accessLoss `json:"losses"`
	// Unchecked lists the possible losses of access that the Admin API does not show.
	Unchecked []string `json:"unchecked"`
}

// accessLoss is some access that a key or a person has in release 1.3, and may not have afterwards.
type accessLoss struct {
	// Kind is "key" or "person".
	Kind  string `json:"kind"`
	ID    string `json:"id"`
	Name  string `json:"name"`
	Loses string `json:"loses"`
	// Unless is the condition under which the access stays.
	Unless string `json:"unless"`
}

var uncheckedChanges = []string{
	"The servers' settings. A loss above does not occur if its condition already holds.",
	"People and applications that use a named key only through AssumeRoleWithWebIdentity, which leaves no record of them. " +
		"Check at your identity provider who has the claim policy.",
	"People who have never signed in, or whose claims have changed since; and keys from a claim that have access to no bucket.",
	"Sessions, sign-in links, share links and temporary credentials that are in use.",
	"Clients of a hangar nats that listens on a network without credentials.",
}

func accessPreviewUpgrade(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "preview-upgrade", Short: "Show who would lose access in an upgrade from release 1.3", Args: cobra.NoArgs,
		Long: `Run this version's command against a server that still runs release 1.3. It lists the
keys and people who may lose access in the upgrade, how to keep that access, and what
it cannot check. It changes nothing. The exit code is 0 only if it lists nobody.`,
		Example: "  hangar access preview-upgrade\n  hangar access preview-upgrade --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			keys, err := keyLosses(c, cmd)
			if err != nil {
				return err
			}
			people, err := personLosses(c, cmd)
			if err != nil {
				return err
			}

			preview := upgradePreview{append(keys, people...), uncheckedChanges}
			if err := c.Print(cmd, preview, preview.print); err != nil || len(preview.Losses) == 0 {
				return err
			}
			return errors.New("some access may end with the upgrade: see above")
		},
	}
}

func (u upgradePreview) print(p *terminal.Page) {
	for _, l := range u.Losses {
		p.Line(fmt.Sprintf("The %s %s (%s) loses %s,", l.Kind, l.Name, l.ID, l.Loses))
		p.Line("  unless ", l.Unless, ".")
	}
	if len(u.Losses) == 0 {
		p.Line("No key or person that the Admin API shows loses access.")
	}

	p.Line()
	p.Line("This command cannot see:")
	for _, text := range u.Unchecked {
		p.Line("- ", text)
	}
}

// keyLosses finds read-only folder keys that can abort uploads, and MinIO's default credentials.
func keyLosses(c *command.CLI, cmd *cobra.Command) ([]accessLoss, error) {
	keys, err := command.Fetch(c, cmd, adminclient.ListKeysInfo)
	if err != nil {
		return nil, err
	}

	losses := []accessLoss{}
	for _, k := range keys {
		add := func(loses, unless string) {
			losses = append(losses, accessLoss{"key", k.AccessKeyID, cmp.Or(k.Name, k.AccessKeyID), loses, unless})
		}
		for _, b := range slices.Concat(k.Buckets, k.PolicyBuckets) {
			readOnly := b.Within != nil && !b.Within.Write && !b.Permissions.Write
			if readOnly && bytes.Contains(k.Policy, []byte("s3:AbortMultipartUpload")) {
				add("the right to abort multipart uploads in "+command.BucketName(b.ID, b.GlobalAliases)+"/"+b.Prefixes[0], "it gets write access there")
			}
		}

		if k.AccessKeyID != minioconfig.DefaultCredential || k.Disabled {
			continue
		}
		info, err := command.Fetch(c, cmd, adminclient.GetKeyInfo.With("id", k.AccessKeyID).With("showSecretKey", "true"))
		if err != nil {
			return nil, err
		}
		if info.SecretAccessKey == nil || *info.SecretAccessKey == minioconfig.DefaultCredential {
			add("all access if it is the root user, because hangar minio server refuses to start with an inherited password",
				"MINIO_ROOT_USER and MINIO_ROOT_PASSWORD are set, or the server listens only on loopback")
		}
	}
	return losses, nil
}

// personLosses finds the people who have an access key or a built-in policy from a claim.
func personLosses(c *command.CLI, cmd *cobra.Command) (losses []accessLoss, err error) {
	people, err := command.Fetch(c, cmd, adminclient.ListPeople)
	if err != nil {
		return nil, err
	}
	policies, err := command.Fetch(c, cmd, adminclient.ListPolicies)
	if err != nil {
		return nil, err
	}

	for _, person := range people.People {
		if person.Disabled || person.Expired {
			continue
		}
		info, err := command.Fetch(c, cmd, adminclient.GetPersonInfo.With("id", person.ID))
		if err != nil {
			return nil, err
		}

		add := func(loses, unless string) {
			losses = append(losses, accessLoss{"person", person.ID, person.Name, loses, unless})
		}
		if keys := claimedKeys(info); len(keys) > 0 {
			add("the access keys that a claim names: "+strings.Join(keys, ", "),
				"HANGAR_OIDC_CLAIM names that claim (its default was policy), and the key is neither MinIO's root user nor named default or first")
		}
		for _, p := range policies {
			if p.Builtin && slices.Contains(info.Policies, p.Name) {
				add("the built-in policy "+p.Name, "HANGAR_OIDC_BUILTIN_POLICIES or HANGAR_OIDC_ROLE_POLICY lists it, "+
					"MINIO_IDENTITY_OPENID_* selects the claim, or an administrator has attached it")
			}
		}
	}
	return losses, nil
}

// claimedKeys returns the sorted names of the access keys as which a person acts, besides their own.
func claimedKeys(info adminv2.PersonInfo) (names []string) {
	for _, b := range info.Access {
		for _, p := range b.Principals {
			if p.Kind == adminv2.PrincipalKey && p.ID != info.Person.ID {
				names = append(names, p.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
