package bucketcmd

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// undeletion holds the flags and the state of hangar object undelete.
type undeletion struct {
	key           string
	within        time.Duration
	prefix, exact bool
	// skipped counts the deleted objects whose key only begins with the exact key.
	skipped int64
}

func objectRestore(c *command.CLI) *cobra.Command {
	var u undeletion
	cmd := &cobra.Command{
		Use: "undelete BUCKET KEY", Aliases: []string{"restore"}, Short: "Bring back deleted objects of a versioned bucket", Args: cobra.ExactArgs(2),
		Long: `Restore the last version of a deleted object. If KEY ends with a slash, or no deleted
object has that key, restore all deleted objects whose key begins with it; "" selects
the whole bucket. In a script, choose with --exact or --prefix. Existing objects are
not changed.`,
		Example: "  hangar object undelete photos 2026/cat.jpg\n  hangar object undelete photos \"\" --deleted-within 2h",
		RunE: command.On(c.FindBucket, func(cmd *cobra.Command, b adminv2.BucketInfo, args []string) error {
			u.key = args[1]
			return u.run(c, cmd, b)
		}),
	}

	cmd.Flags().BoolVar(&u.prefix, "prefix", false, "treat KEY as a prefix even if a deleted object has that key")
	cmd.Flags().BoolVar(&u.exact, "exact", false, "never treat KEY as a prefix")
	cmd.Flags().Var(terminal.Span{To: &u.within}, "deleted-within", "only objects that were deleted within this time, such as 2h")
	cmd.MarkFlagsMutuallyExclusive("prefix", "exact")
	return cmd
}

func (u *undeletion) run(c *command.CLI, cmd *cobra.Command, b adminv2.BucketInfo) error {
	guessed := !u.prefix && !u.exact && u.key != "" && !strings.HasSuffix(u.key, "/")
	if guessed {
		// For a token that may only list and restore deleted objects, KEY has always been a prefix.
		_, err := c.Call(cmd, adminclient.ListObjectVersions.With("bucketId", string(b.ID)).With("key", u.key).Request)
		if adminclient.HasStatus(err, http.StatusNotFound, http.StatusForbidden) {
			guessed = false
		} else if err != nil {
			return err
		}
	}
	u.prefix = !guessed && !u.exact

	restored := adminv2.Restored{Keys: []string{}}
	err := deletedPages(c, cmd, b, u.key, func(page adminv2.DeletedObjects) error {
		for some := range slices.Chunk(u.selectKeys(page), 1000) {
			done, err := command.Fetch(c, cmd, adminclient.RestoreObjects(adminv2.Restoration{BucketID: b.ID, Keys: some}))
			if err != nil {
				return err
			}
			restored.Keys = append(restored.Keys, done.Keys...)
		}
		return nil
	})
	count := terminal.Plural(int64(len(restored.Keys)), "object")
	if err != nil {
		return fmt.Errorf("%w; %s restored so far, and the command can be repeated", err, count)
	}

	switch {
	case guessed && u.skipped > 0:
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s with the prefix %q not restored. To restore all, add --prefix.\n", terminal.Plural(u.skipped, "other deleted object"), u.key)
	case guessed && !u.exact && len(restored.Keys) > 0:
		fmt.Fprintf(cmd.ErrOrStderr(), "%q itself needs no restore, so it was used as a prefix. --exact prevents that.\n", u.key)
	case len(restored.Keys) == 0 && b.Settings.Versioning != setting.Enabled:
		fmt.Fprintln(cmd.ErrOrStderr(), "Versioning is not enabled, so this bucket does not keep deleted objects. To restore from a backup, see hangar restore --help.")
	}
	return c.Print(cmd, restored, func(p *terminal.Page) { p.Line(count, " restored.") })
}

// selectKeys returns the keys of a page that are to be restored. A listing is sorted, so the object
// with the exact key comes before all others.
func (u *undeletion) selectKeys(page adminv2.DeletedObjects) (keys []string) {
	for _, o := range page.Objects {
		switch {
		case u.within != 0 && simtime.Since(o.Deleted) > u.within:
		case o.Key == u.key:
			u.exact = !u.prefix
			keys = append(keys, o.Key)
		case u.exact:
			u.skipped++
		default:
			keys = append(keys, o.Key)
		}
	}
	return keys
}
