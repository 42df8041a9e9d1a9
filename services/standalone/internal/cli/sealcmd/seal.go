// Package sealcmd implements hangar seal, which manages encryption at rest and its keys.
package sealcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Command returns hangar seal.
func Command(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "seal", Aliases: []string{"encryption"}, GroupID: "care", Short: "Manage encryption at rest",
		Example: "  hangar seal key new seal.key\n  hangar seal status",
	}
	key := &cobra.Command{
		Use: "key", Short: "Manage the keys that objects and secrets are encrypted with",
		Example: "  hangar seal key new seal.key\n  hangar seal key create payroll",
	}
	key.AddCommand(newRootCommand(), wrapRootsCommand(),
		sealStatusView(c, "list", "List root keys and named keys", "  hangar seal key list", printSealKeys),
		sealKeyAction(c, adminv2.CreateSealKey, "Create a named key, which clients select with SSE-KMS", "Created the key %s"),
		sealKeyAction(c, adminv2.RotateSealKey, "Rotate a named key; new objects use the new version", "The key %s has a new version"),
		sealKeyAction(c, adminv2.RetireSealKey, "Stop encrypting new data with a named key, or with a root key given by its id", "The key %s is retired; its objects stay readable"))

	cmd.AddCommand(key, sealStatusView(c, "status", "Show which data is encrypted at rest, and which is not yet", "  hangar seal status", printSealStatus),
		sealStart(c), sealPause(c), sealReset(c), sealAccept(c), sealReject(c))
	return cmd
}

func sealStatusView(c *command.CLI, use, short, example string, print func(*terminal.Page, adminv2.SealStatus)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Example: example, Args: cobra.NoArgs,
		RunE: command.Runs(c, adminclient.GetSealStatus, print),
	}
}

func sealKeyAction(c *command.CLI, action, short, done string) *cobra.Command {
	return &cobra.Command{
		Use: action + " NAME", Short: short, Example: "  hangar seal key " + action + " payroll", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return command.Report(c, cmd, adminclient.ChangeSealKey(adminv2.SealKeyChange{Action: action, Key: args[0]}), fmt.Sprintf(done, args[0]))
		},
	}
}

func sealStart(c *command.CLI) *cobra.Command {
	var tranquility int
	cmd := &cobra.Command{
		Use: "start", Short: "Start or resume the encryption of existing plaintext data", Args: cobra.NoArgs,
		Long: `Encryption of existing data starts automatically once all gateways and admin
processes have a root key. This command starts it even if some have none; they then
refuse all clients. It also resumes after a pause, changes the throttling, and
starts another pass if the work has finished.`,
		Example: "  hangar seal start\n  hangar seal start --tranquility 10",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var in adminv2.SealingChange
			if cmd.Flags().Changed("tranquility") {
				in.Tranquility = &tranquility
			}
			return command.Report(c, cmd, adminclient.SteerSealing(in), "Existing data is being encrypted: hangar seal status shows the progress")
		},
	}
	cmd.Flags().IntVar(&tranquility, "tranquility", 2, "throttling: sleep this many times as long as each step took, 0 to 99")
	return cmd
}

func sealPause(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "pause", Short: "Pause the encryption of existing plaintext data", Args: cobra.NoArgs, Example: "  hangar seal pause",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.Report(c, cmd, adminclient.SteerSealing(adminv2.SealingChange{Paused: true}), "Encryption of existing data is paused until hangar seal start; new data is encrypted")
		},
	}
}

func sealReset(c *command.CLI) *cobra.Command {
	return c.Dangerous(&cobra.Command{
		Use: "reset", Short: "Continue with a new root key after all root keys were lost", Args: cobra.NoArgs, Example: "  hangar seal reset",
		Long: `Start the servers with a new root key first. Nothing is deleted: if you find an old
root key later, add it to the key file, and all data is readable again.`,
		PreRunE: c.Confirms("Continue without the old keys, so that encrypted objects and secret keys stay unreadable?"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.Report(c, cmd, adminclient.ChangeSealKey(adminv2.SealKeyChange{Action: adminv2.ResetSealKeys}), "The cluster has new keys. Give each access key a new secret: hangar key rotate KEY --keep 0")
		},
	})
}

func printSealKeys(p *terminal.Page, s adminv2.SealStatus) {
	t := terminal.NewTable("ID", "NAME", "VERSIONS", "CREATED", "STATE")
	for _, k := range s.Keys {
		name := any(k.Name)
		state := terminal.Good("in use")
		if k.Name == "" {
			name = terminal.Faint("(root key)")
		}
		if k.Missing {
			state = terminal.Bad("missing")
		} else if k.Retired {
			state = terminal.Faint("retired")
		}
		t.Row(k.ID, name, k.Versions, p.Since(k.Created), state)
	}
	p.List(t, "The cluster has no keyring: hangar seal status says why")
}

func printSealStatus(p *terminal.Page, s adminv2.SealStatus) {
	if !s.Keyring {
		p.Line(terminal.Warn("Secrets, tags, K2V values and objects written without a root key are not encrypted"), ": ", cmp.Or(s.Obstacle, "encryption is about to begin"))
		return
	}

	secrets := terminal.Good("encrypted")
	if !s.SecretsSealed {
		secrets = terminal.Warn("being encrypted")
	}

	p.Line("New data  ", terminal.Good("encrypted"))
	p.Line("Secrets   ", secrets)
	printSignatures(p, s)
	old := s.OldData
	done := fmt.Sprintf("%d of %d buckets, %s objects and items checked, %s encrypted (%s)",
		old.BucketsDone, old.Buckets, terminal.Count(old.Seen), terminal.Count(old.Sealed), terminal.Bytes(old.Bytes))

	switch {
	case old.Finished:
		p.Line("Old data  ", terminal.Good("encrypted"))
	case old.Paused:
		p.Line("Old data  ", terminal.Warn("paused"), ": ", done)
	case old.Held != "":
		p.Line("Old data  ", terminal.Warn("waiting"), ": ", done)
		p.Line("          Waits because ", old.Held)
	case old.Waiting:
		p.Line("Old data  ", terminal.Warn("waiting for the next round"), ": ", done)
	default:
		p.Line("Old data  ", terminal.Warn("being encrypted"), ": ", done)
	}

	if old.Problem != "" && !old.Finished {
		p.Line("          ", terminal.Count(old.Left), " left in plaintext. Last problem: ", old.Problem)
	}
	if s.Obstacle != "" {
		p.Line(terminal.Bad("On this admin process " + s.Obstacle))
	}
	if len(s.Lacking) > 0 {
		p.Line("Refusing clients for lack of a root key: ", strings.Join(s.Lacking, "; "))
	}
}
