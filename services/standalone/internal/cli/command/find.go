package command

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// What people type for buckets, keys, tokens and nodes becomes an id here, and
// here is what a shell offers to complete it.

// fullID is how many characters of the ids of nodes and buckets tell them apart.
const fullID = 32

// leastID is how much of a bucket's or key's id must be given.
const leastID = 4

// isHex says whether s may be (the beginning of) an id.
func isHex(s string) bool {
	return s != "" && strings.Trim(s, "0123456789abcdef") == ""
}

// named is the id of a resource, and its name if resources of that kind have one.
type named struct {
	id   string
	name *string
}

// pick finds what a person means by word among all things of a kind: an id, a
// name, or the only one whose id begins so. see says where they are listed.
func pick(all []named, word string, least int, kind, see string) (string, error) {
	var byName, byPrefix []string
	for _, n := range all {
		if n.id == word {
			return n.id, nil
		}
		if n.name != nil && *n.name == word {
			byName = append(byName, n.id)
		}
		if len(word) >= least && strings.HasPrefix(strings.ToLower(n.id), strings.ToLower(word)) {
			byPrefix = append(byPrefix, n.id)
		}
	}
	for _, found := range [][]string{byName, byPrefix} {
		switch len(found) {
		case 0:
		case 1:
			return found[0], nil
		default:
			return "", UsageError(fmt.Errorf("%q matches %d %ss (%s): specify the id", word, len(found), kind, strings.Join(found[:min(len(found), 3)], ", ")))
		}
	}
	return "", MissingError("there is no %s %q: see %s", kind, word, see)
}

// On returns an action that first resolves the command's first argument, for example with
// CLI.FindBucket.
func On[T any](find func(*cobra.Command, string) (T, error), do func(cmd *cobra.Command, found T, args []string) error) Action {
	return func(cmd *cobra.Command, args []string) error {
		found, err := find(cmd, args[0])
		if err != nil {
			return err
		}
		return do(cmd, found, args)
	}
}

// FindNode finds the one node whose id begins with prefix.
func (c *CLI) FindNode(cmd *cobra.Command, prefix string) (string, error) {
	if prefix = strings.ToLower(prefix); len(prefix) >= fullID {
		return prefix, nil // the service checks it, and may not have heard of it
	}
	s, err := Fetch(c, cmd, adminclient.GetClusterStatus)
	if err != nil {
		return "", err
	}
	var all []named
	for _, n := range s.Nodes {
		all = append(all, named{id: n.ID})
	}
	return pick(all, prefix, 1, "node", "hangar status")
}

// FindBucket finds a bucket by id, by global alias, or by the beginning of its id.
func (c *CLI) FindBucket(cmd *cobra.Command, word string) (adminv2.BucketInfo, error) {
	b, _, err := c.ReadBucket(cmd, word)
	return b, err
}

// ReadBucket is FindBucket for a change that is computed from the bucket's settings. It also returns
// the revision for adminclient.Op.IfUnchanged.
func (c *CLI) ReadBucket(cmd *cobra.Command, word string) (_ adminv2.BucketInfo, revision string, _ error) {
	first, second := "globalAlias", "id"
	if len(word) == fullID && isHex(word) {
		first, second = second, first // an id always wins
	}
	a, b, err := FetchAnswer(c, cmd, adminclient.GetBucketInfo.With(first, word))
	if adminclient.HasStatus(err, http.StatusNotFound, http.StatusBadRequest) && isHex(word) && len(word) >= leastID {
		if len(word) != fullID {
			if word, err = c.bucketByPrefix(cmd, word); err != nil {
				return b, "", err
			}
		}
		a, b, err = FetchAnswer(c, cmd, adminclient.GetBucketInfo.With(second, word))
	}
	if adminclient.HasStatus(err, http.StatusNotFound) {
		err = MissingError("there is no bucket %q: see hangar bucket list", word)
	}
	return b, a.Revision, err
}

func (c *CLI) bucketByPrefix(cmd *cobra.Command, prefix string) (string, error) {
	list, err := Fetch(c, cmd, adminclient.ListBuckets)
	if err != nil {
		return "", err
	}
	var all []named
	for _, b := range list {
		all = append(all, named{id: string(b.ID)})
	}
	return pick(all, prefix, leastID, "bucket", "hangar bucket list")
}

// FindKey finds the id of a key by id, by name, or by the beginning of its id.
func (c *CLI) FindKey(cmd *cobra.Command, word string) (string, error) {
	if id, ok := strings.CutPrefix(word, "GK"); ok && len(id) == 24 && isHex(id) {
		return word, nil
	}
	list, err := Fetch(c, cmd, adminclient.ListKeys)
	if err != nil {
		return "", err
	}
	var all []named
	for _, k := range list {
		all = append(all, named{k.ID, &k.Name})
	}
	if word == "default" && !slices.ContainsFunc(all, func(k named) bool { return *k.name == word }) {
		word = c.firstKeyName(all)
	}
	return pick(all, word, leastID, "key", "hangar key list")
}

// firstKeyName returns the name of the key in credentials.json. A server calls it "default", as the
// manual does. hangar init cluster calls it "first", which existing scripts rely on.
func (c *CLI) firstKeyName(keys []named) string {
	access, err := datadir.ReadAccess(adminclient.DataDir(c.Dir(), os.Environ()))
	if err == nil && slices.ContainsFunc(keys, func(k named) bool { return k.id == access.AccessKey && *k.name == "first" }) {
		return "first"
	}
	return "default"
}

// FindAdminToken finds the id of an admin token likewise.
func (c *CLI) FindAdminToken(cmd *cobra.Command, word string) (string, error) {
	list, err := Fetch(c, cmd, adminclient.ListAdminTokens)
	if err != nil {
		return "", err
	}
	var all []named
	for _, t := range list {
		if t.ID != nil {
			all = append(all, named{*t.ID, &t.Name})
		}
	}
	return pick(all, word, leastID, "admin token", "hangar admin-token list")
}

// A Completer lists what a shell may offer, with descriptions.
type Completer func(c *CLI, cmd *cobra.Command) ([]cobra.Completion, error)

// completeTimeout is how long somebody waits for a key press.
const completeTimeout = 3 * time.Second

// offer makes a completer what cobra wants. A cluster that cannot be asked
// offers nothing.
func (c *CLI) offer(list Completer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		cmd.SetContext(ctx)
		names, err := list(c, cmd)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !strings.HasPrefix(n, word) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteArgs completes the arguments of a command, each from its list; the last list
// serves all further ones if more is set.
func (c *CLI) CompleteArgs(more bool, lists ...Completer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		i := len(given)
		if more {
			i = min(i, len(lists)-1)
		}
		if i >= len(lists) || lists[i] == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return c.offer(lists[i])(cmd, given, word)
	}
}

// CompleteFirstArg adds shell completion to a subcommand if the first argument in its usage line is
// the given placeholder, such as BUCKET. A subcommand's own completion takes precedence.
func (c *CLI) CompleteFirstArg(parent *cobra.Command, placeholder string, list Completer) *cobra.Command {
	for _, cmd := range parent.Commands() {
		usage := strings.Fields(cmd.Use)
		if cmd.ValidArgsFunction == nil && len(usage) > 1 && strings.Trim(usage[1], "[]") == placeholder {
			cmd.ValidArgsFunction = c.CompleteArgs(false, list)
		}
	}
	return parent
}

// CompleteFlag completes the value of a flag.
func (c *CLI) CompleteFlag(cmd *cobra.Command, flag string, list Completer) {
	if err := cmd.RegisterFlagCompletionFunc(flag, c.offer(list)); err != nil {
		panic(err) // no such flag
	}
}

// Words completes from a fixed list.
func Words(all ...string) Completer {
	return func(*CLI, *cobra.Command) ([]cobra.Completion, error) { return all, nil }
}

// BucketNames completes the names of buckets.
func BucketNames(c *CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	list, err := Fetch(c, cmd, adminclient.ListBuckets)
	for _, b := range list {
		out = append(out, b.GlobalAliases...)
		if len(b.GlobalAliases) == 0 {
			out = append(out, string(b.ID))
		}
	}
	return out, err
}

// KeyNames completes the ids of access keys.
func KeyNames(c *CLI, cmd *cobra.Command) (out []cobra.Completion, err error) {
	list, err := Fetch(c, cmd, adminclient.ListKeys)
	for _, k := range list {
		out = append(out, cobra.CompletionWithDesc(k.ID, k.Name))
	}
	return out, err
}
