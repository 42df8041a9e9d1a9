package bucketcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// addHistory adds the effects of --history and --protected-history to the settings that will change.
// It returns the revision of the settings that it has read, if any.
func addHistory(c *command.CLI, cmd *cobra.Command, bucket string, settings map[string]any) (revision string, _ error) {
	length := cmd.Flag("history")
	protect := cmd.Flag("protected-history")

	var protection *setting.ProtectedHistory
	if protect.Changed && protect.Value.String() != "off" {
		days, err := setting.ParseHistory(protect.Value.String())
		if err != nil {
			return "", command.UsageError(err)
		}
		protection = &setting.ProtectedHistory{Days: days}
		if !length.Changed {
			length = protect
		}
	}
	if protect.Changed {
		settings["protectedHistory"] = protection
	}
	if !length.Changed {
		return "", nil
	}

	days, err := setting.ParseHistory(length.Value.String())
	if v := settings["versioning"]; v != nil && v != "Enabled" || settings["lifecycle"] != nil {
		err = fmt.Errorf("--%s sets versioning and a lifecycle rule: change those in a separate command", length.Name)
	}
	if err != nil {
		return "", command.UsageError(err)
	}

	b, revision, err := c.ReadBucket(cmd, bucket)
	if err != nil {
		return "", err
	}
	if !protect.Changed {
		protection = b.Settings.ProtectedHistory
	}
	if days != 0 && outlasts(protection, days) {
		return "", errors.New("the history is protected " + windowText(protection) + ": to shorten it, use --protected-history")
	}

	settings["versioning"] = setting.Enabled
	settings["lifecycle"] = b.Settings.Lifecycle.WithHistory(days)
	return revision, nil
}

// outlasts reports whether a protection, which may be nil, keeps versions for longer than a rule does.
func outlasts(p *setting.ProtectedHistory, days int32) bool {
	return p != nil && (p.Days == 0 || p.Days > days)
}

func windowText(p *setting.ProtectedHistory) string {
	if p.Days == 0 {
		return "forever"
	}
	return "for " + terminal.Plural(int64(p.Days), "day")
}

// printHistory adds rows that say how long old versions are kept, and who can erase them.
func printHistory(t *terminal.Table, b adminv2.BucketInfo) {
	if b.Settings.Versioning == setting.Enabled {
		t.Row("History", historyText(b.Settings.Lifecycle, b.Settings.ProtectedHistory))
	}
	if b.HistoryErasers == nil {
		return
	}

	who := strings.Join(append([]string{"administrators"}, b.HistoryErasers...), ", ")
	if b.Settings.ObjectLock != nil {
		who += " (as far as Object Lock allows)"
	}
	t.Row("Can erase history", who)
}

// historyText describes how long old versions are kept, by the rule that expires them first.
func historyText(rules setting.Lifecycle, protection *setting.ProtectedHistory) string {
	state := "not protected"
	if protection != nil {
		state = "protected " + windowText(protection)
	}

	rules = slices.DeleteFunc(slices.Clone(rules), func(r setting.LifecycleRule) bool { return !r.Enabled || r.NoncurrentDays == 0 })
	if len(rules) == 0 {
		return "forever, " + state
	}

	first := slices.MinFunc(rules, func(a, b setting.LifecycleRule) int { return cmp.Compare(a.NoncurrentDays, b.NoncurrentDays) })
	if outlasts(protection, first.NoncurrentDays) {
		return state + ", which overrides the lifecycle rule " + first.ID
	}
	return fmt.Sprintf("at least %s (lifecycle rule %s), %s", terminal.Plural(int64(first.NoncurrentDays), "day"), first.ID, state)
}
