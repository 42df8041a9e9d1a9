package importcmd

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/bucketcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// checkLost fails if Hangar knows of unreadable content in the imported buckets. Their listings do not
// show that.
func (m *importer) checkLost(c *command.CLI, cmd *cobra.Command) error {
	if m.back {
		return nil
	}
	lost, err := bucketcmd.FetchLost(c, cmd, "reported")
	if adminclient.HasStatus(err, http.StatusForbidden) {
		cmd.PrintErrln("Not checked for lost copies: the admin token lacks the scope ListLostObjects.")
		return nil
	}
	if err != nil {
		return fmt.Errorf("check for lost copies: %w", err)
	}

	if len(lost.Errors) > 0 { // no failure, because a cluster serves with a node down
		cmd.PrintErrf("The check for lost copies is incomplete: %s.\n", strings.Join(lost.Errors, "; "))
	}

	var names []string
	for _, o := range lost.Objects {
		if slices.Contains(m.bucketIDs, o.BucketID) && o.UploadID == "" {
			names = append(names, o.Bucket+"/"+o.Key)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return command.PartialError(fmt.Errorf("the target cannot read %s:%s. --overwrite copies them again, and also replaces objects that were changed in the target",
		terminal.Plural(int64(len(names)), "version"), FirstKeys(names)))
}
