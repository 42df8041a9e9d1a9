package importcmd

import (
	"errors"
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

// checkLost fails if Hangar knows of unreadable content in the imported buckets, or cannot tell. Their
// listings do not show that.
func (m *importer) checkLost(c *command.CLI, cmd *cobra.Command) error {
	if m.back {
		return nil
	}
	lost, err := bucketcmd.FetchLost(c, cmd, "reported")
	if adminclient.HasStatus(err, http.StatusForbidden) {
		return command.PartialError(errors.New("cannot check for lost copies: give the admin token the scope ListLostObjects, and repeat the import"))
	}
	if err != nil {
		return fmt.Errorf("check for lost copies: %w", err)
	}

	var names []string
	for _, o := range lost.Objects {
		if slices.Contains(m.bucketIDs, o.BucketID) && o.UploadID == "" {
			names = append(names, o.Bucket+"/"+o.Key)
		}
	}
	switch {
	case len(names) > 0:
		return command.PartialError(fmt.Errorf("the target cannot read %s:%s. --overwrite copies them again, and also replaces objects that were changed in the target",
			terminal.Plural(int64(len(names)), "version"), FirstKeys(names)))
	case len(lost.Errors) > 0:
		return command.PartialError(fmt.Errorf("the check for lost copies is incomplete: %s. Repeat the import when all block nodes answer, before you switch over",
			strings.Join(lost.Errors, "; ")))
	}
	return nil
}
