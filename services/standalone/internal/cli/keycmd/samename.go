package keycmd

import (
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// runNamingKey runs an operation that gives a key its name, and warns if another key has that name.
func runNamingKey(c *command.CLI, cmd *cobra.Command, op adminclient.Op[adminv2.KeyInfo]) error {
	answer, k, err := command.FetchAnswer(c, cmd, op)
	if err != nil {
		return err
	}
	if err := command.Show(c, cmd, answer, printKey); err != nil {
		return err
	}

	warnings := command.Warnings(cmd)
	all, err := command.Fetch(c, cmd, adminclient.ListKeys)
	if err != nil && !adminclient.HasStatus(err, http.StatusForbidden) { // a token may be limited to creating keys
		warnings.Line("Could not check for keys with the same name: ", err.Error())
	}

	i := slices.IndexFunc(all, func(other adminv2.KeyItem) bool { return other.Name == k.Name && other.ID != k.AccessKeyID })
	if i >= 0 && k.Name != "" {
		warnings.Line("Warning: the key ", all[i].ID, " is also named ", k.Name, ", so commands need the id. To tell them apart: hangar key rename ", k.AccessKeyID, " NAME")
	}
	return warnings.Flush()
}
