package keycmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/internal/jsonerr"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// prefixGrant holds the flags that limit a new key to a bucket or a prefix. The flags are converted
// to the key's policy.
type prefixGrant struct {
	bucket, prefix string
	read, write    bool
}

func (f *prefixGrant) flags(c *command.CLI, cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.bucket, "bucket", "", "a bucket that the key may use")
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "limit the key to this prefix, such as incoming/")
	cmd.Flags().BoolVar(&f.read, "read", false, "let the key list and read in that bucket or prefix")
	cmd.Flags().BoolVar(&f.write, "write", false, "let the key list, write and delete in that bucket or prefix")
	c.CompleteFlag(cmd, "bucket", command.BucketNames)
}

// addPolicy adds the folder to the request for a key.
func (f *prefixGrant) addPolicy(c *command.CLI, cmd *cobra.Command, in *adminv2.KeyChange) error {
	if f.bucket == "" {
		if f.prefix != "" || f.read || f.write {
			return command.UsageError(errors.New("--prefix, --read and --write need a --bucket"))
		}
		return nil
	}

	if !f.read && !f.write {
		return command.UsageError(errors.New("specify the key's access to the bucket: --read, --write or both"))
	}
	if strings.ContainsAny(f.bucket+f.prefix, "*?$") {
		return command.UsageError(errors.New("--bucket and --prefix take no wildcards: the prefix selects all keys that begin with it"))
	}

	in.Folder = &adminv2.KeyFolder{Prefix: f.prefix, Read: f.read, Write: f.write}
	b, err := command.Fetch(c, cmd, adminclient.GetBucketInfo.With("globalAlias", f.bucket))
	switch {
	case adminclient.HasStatus(err, http.StatusNotFound, http.StatusBadRequest):
		return command.MissingError("there is no bucket with the name %q: see hangar bucket list", f.bucket)
	case adminclient.HasStatus(err, http.StatusForbidden): // the token may create keys, but not read buckets
		in.Folder.GlobalAlias = f.bucket
		return nil
	}
	in.Folder.BucketID = string(b.ID)
	return err
}

func keyPolicy(c *command.CLI) *cobra.Command {
	var remove bool
	cmd := &cobra.Command{
		Use: "policy KEY [FILE]", Short: "Show, set or remove the IAM policy of a key", Args: cobra.RangeArgs(1, 2),
		Long: `Show the policy of a key, or set it from FILE, or from standard input for -. The
policy adds to the key's bucket permissions (hangar bucket allow), and its Deny
statements override them.`,
		Example: "  hangar key policy app\n  hangar key policy app app-policy.json\n  hangar key policy app --remove",
		PreRunE: func(_ *cobra.Command, args []string) error {
			if remove && len(args) == 2 {
				return command.UsageError(errors.New("--remove removes the whole policy and takes no FILE"))
			}
			return nil
		},
		RunE: command.On(c.FindKey, func(cmd *cobra.Command, id string, args []string) (err error) {
			if len(args) == 1 && !remove {
				return showPolicy(c, cmd, id)
			}
			doc := json.RawMessage("null")
			if !remove {
				if doc, err = readJSON(cmd, args[1]); err != nil {
					return err
				}
			}
			return command.Run(c, cmd, adminclient.UpdateKey(adminv2.KeyChange{Policy: doc}).With("id", id).WithAccess(), printKey)
		}),
	}
	cmd.Flags().BoolVar(&remove, "remove", false, "remove the policy")
	return cmd
}

func showPolicy(c *command.CLI, cmd *cobra.Command, id string) error {
	return command.Run(c, cmd, adminclient.GetKeyInfo.With("id", id), func(p *terminal.Page, k adminv2.KeyInfo) {
		if len(k.Policy) == 0 {
			p.Line("The key has no policy. For its bucket permissions, see hangar key info ", keyArgument(k))
			return
		}
		indented, err := json.MarshalIndent(k.Policy, "", "  ")
		if err != nil {
			indented = k.Policy
		}
		p.Text(string(indented) + "\n")
	})
}

// keyArgument returns a key as the last argument of a printed command.
func keyArgument(k adminv2.KeyInfo) string {
	name := cmp.Or(k.Name, k.AccessKeyID)
	if k.Parent != "" { // users name their own service accounts, possibly after another key
		name = k.AccessKeyID
	}
	if strings.HasPrefix(name, "-") {
		return "-- " + shell.Quote(name)
	}
	return shell.Quote(name)
}

// readJSON reads a JSON document from a file, or from standard input for "-".
func readJSON(cmd *cobra.Command, name string) (json.RawMessage, error) {
	in := cmd.InOrStdin()
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, command.UsageError(err)
		}
		defer f.Close()
		in = f
	}

	text, err := smallfile.ReadAll(in, name)
	if err != nil {
		return nil, command.UsageError(err)
	}
	if text, err = charset.Decode(text); err != nil {
		return nil, command.UsageError(fmt.Errorf("%s: %w", name, err))
	}
	if err := jsonerr.Check(text); err != nil {
		return nil, command.UsageError(fmt.Errorf("%s is not valid JSON: %w", name, err))
	}
	return text, nil
}
