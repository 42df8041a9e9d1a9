package bucketcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/domain/setting"
)

// settingFlag is a flag that changes one named bucket setting of the Admin API.
type settingFlag struct {
	flag, setting, usage string
	// parse converts the values of the flag, which may be repeated, to the setting's value. A nil
	// result removes the setting.
	parse func(typed []string) (any, error)
}

var settingFlags = []settingFlag{
	{"versioning", "versioning", "on keeps overwritten and deleted objects; suspended keeps only the existing versions", parseVersioning},
	{"lock", "objectLock", "Object Lock with a default retention: 30d or 2y (governance mode), compliance:30d, or on for no default", parseLock},
	{"acls", "ownership", "on or off: let clients make single objects public (x-amz-acl: public-read)", onOff("acls", "ObjectWriter", "BucketOwnerEnforced")},
	{"stale-reads", "staleReads", "on or off: let a partitioned site serve reads from its own, possibly stale, replicas", onOff("stale-reads", true, nil)},
	{"tag", "tags", "a tag, such as team=maps (repeatable); none removes all tags", parseTags},
	{"deny-scope", "denyScope", "the callers to which the policy's Deny for * applies: everyone (as on AWS), except-root, or anonymous (as in MinIO)", lastValue},
	{"leading-slash", "leadingSlash", "for MinIO's clients: drop (/a means a), keep (they differ), or fallback (they differ, but a read of a missing /a returns a)", lastValue},
}

// lastValue passes a flag's value to the server, which validates it.
func lastValue(typed []string) (any, error) {
	if value := typed[len(typed)-1]; value != "" {
		return value, nil
	}
	return nil, errors.New("a flag has an empty value: see hangar bucket set --help")
}

func parseVersioning(typed []string) (any, error) {
	switch typed[len(typed)-1] {
	case "on", "Enabled":
		return "Enabled", nil
	case "suspended", "off", "Suspended":
		return "Suspended", nil
	}
	return nil, fmt.Errorf("versioning %q: want on or suspended", typed[len(typed)-1])
}

// onOff returns a parser for a flag that selects one of two values.
func onOff(flag string, on, off any) func([]string) (any, error) {
	return func(typed []string) (any, error) {
		if v, ok := map[string]any{"on": on, "off": off}[typed[len(typed)-1]]; ok {
			return v, nil
		}
		return nil, fmt.Errorf("%s %q: want on or off", flag, typed[len(typed)-1])
	}
}

// parseLock parses the value of --lock: "on", or a default retention as MODE:TIME. The mode
// defaults to governance.
func parseLock(typed []string) (any, error) {
	text := strings.ToLower(typed[len(typed)-1])
	if text == "on" {
		return map[string]any{}, nil
	}

	mode, length, ok := strings.Cut(text, ":")
	if !ok {
		mode, length = "governance", text
	}

	number, unit := length, ""
	for suffix, name := range map[string]string{"d": "days", "y": "years"} {
		if n, ok := strings.CutSuffix(length, suffix); ok {
			number, unit = n, name
		}
	}

	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil || n < 1 || unit == "" || mode != "governance" && mode != "compliance" {
		return nil, fmt.Errorf("lock %q: want on, 30d, 2y, governance:30d or compliance:2y", typed[len(typed)-1])
	}
	return map[string]any{"default": map[string]any{"mode": strings.ToUpper(mode), unit: n}}, nil
}

// lockText describes an Object Lock setting for display.
func lockText(raw json.RawMessage) string {
	var lock struct {
		Default *struct {
			Mode        string
			Days, Years int64
		}
	}

	switch err := json.Unmarshal(raw, &lock); {
	case err != nil:
		return string(raw)
	case lock.Default == nil:
		return "no default retention"
	case lock.Default.Years > 0:
		return terminal.Plural(lock.Default.Years, "year") + ", " + strings.ToLower(lock.Default.Mode)
	}
	return terminal.Plural(lock.Default.Days, "day") + ", " + strings.ToLower(lock.Default.Mode)
}

func parseTags(typed []string) (any, error) {
	if slices.Equal(typed, []string{none}) {
		return nil, nil
	}
	tags := make([]setting.Tag, len(typed))
	for i, t := range typed {
		key, value, ok := strings.Cut(t, "=")
		if !ok {
			return nil, fmt.Errorf("%q is not a tag: want NAME=VALUE, or none", t)
		}
		tags[i] = setting.Tag{Key: key, Value: value}
	}
	return tags, nil
}

func bucketSet(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set BUCKET", Short: "Change settings of a bucket", Args: cobra.ExactArgs(1),
		Long: `Change settings of a bucket. Settings that you do not pass stay unchanged. --setting
takes any setting in the format of the Admin API; see hangar bucket info --json.`,
		Example: "  hangar bucket set photos --protected-history 30d\n  hangar bucket set photos --public\n  hangar bucket set photos --tag team=maps --tag stage=test\n  hangar bucket set backups --lock 30d\n  hangar bucket set photos --setting 'cors=null'",
	}

	typed, flags := make([][]string, len(settingFlags)), []string{"setting", "history", "protected-history", "drop-source-denials", "public", "private"}
	for i, f := range settingFlags {
		cmd.Flags().StringArrayVar(&typed[i], f.flag, nil, f.usage)
		flags = append(flags, f.flag)
	}

	cmd.Flags().String("history", "", "keep overwritten and deleted objects for this long, such as 30d, or forever; enables versioning")
	cmd.Flags().String("protected-history", "", "like --history, and only owners can delete versions or lock them for longer; off ends the protection")
	dropDenials := cmd.Flags().Bool("drop-source-denials", false, "for a clone: stop denying the reads that its source denies")
	others := cmd.Flags().StringArray("setting", nil, "NAME=JSON; null removes the setting")
	public := cmd.Flags().Bool("public", false, "let anyone download objects without a key, but not list them; adds a statement to the bucket policy")
	private := cmd.Flags().Bool("private", false, "undo --public; fails if other rules still allow anonymous access")
	cmd.MarkFlagsMutuallyExclusive("public", "private", "setting")
	cmd.MarkFlagsOneRequired(flags...)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		settings := map[string]any{}
		for i, f := range settingFlags {
			if typed[i] == nil {
				continue
			}
			v, err := f.parse(typed[i])
			if err != nil {
				return command.UsageError(err)
			}
			settings[f.setting] = v
		}

		if _, versioned := settings["versioning"]; settings["objectLock"] != nil && !versioned {
			settings["versioning"] = "Enabled" // Object Lock requires versioning
		}
		for _, o := range *others {
			name, value, ok := strings.Cut(o, "=")
			if !ok || !json.Valid([]byte(value)) {
				return command.UsageError(fmt.Errorf("%q is not a setting: want NAME=JSON", o))
			}
			settings[name] = json.RawMessage(value)
		}

		revision, err := addHistory(c, cmd, args[0], settings)
		if err != nil {
			return err
		}

		update, err := adminclient.Settings(settings)
		if err != nil {
			return err
		}
		update.DropSourceDenials = *dropDenials
		if err := confirmCompliance(c, cmd, update.Settings["objectLock"]); err != nil {
			return err
		}
		if *private || cmd.Flags().Changed("public") {
			return setPublic(c, cmd, args[0], *public, update, revision)
		}
		return updateBucket(c, cmd, args[0], update, revision)
	}
	return c.Dangerous(cmd)
}

// printSettings adds a row for each setting that printBucket does not show itself.
func printSettings(t *terminal.Table, all *setting.Settings) {
	var settings map[string]json.RawMessage
	if text, err := json.Marshal(all); err != nil || json.Unmarshal(text, &settings) != nil {
		t.Row("Settings", "see hangar bucket info --json")
	}

	for _, name := range slices.Sorted(maps.Keys(settings)) {
		switch name {
		case "maxBytes", "maxObjects", "website", "cors", "lifecycle", "protectedHistory", "denyScope":
			continue
		case "leadingSlash":
			t.Row("Leading slash", string(all.LeadingSlash))
			continue
		case "tags":
			for _, tag := range all.Tags {
				t.Row("Tag", tag.Key+"="+tag.Value)
			}
			continue
		case "objectLock":
			t.Row("Object Lock", lockText(settings[name]))
			continue
		case "policy":
			var policy struct{ Document json.RawMessage }
			if json.Unmarshal(settings[name], &policy) == nil && len(policy.Document) > 0 {
				settings[name] = policy.Document
			}
		}

		var value bytes.Buffer
		if json.Compact(&value, settings[name]) == nil {
			t.Row(strings.ToUpper(name[:1])+name[1:], strings.Trim(value.String(), `"`))
		}
	}
	if scope := all.EffectiveDenyScope(); scope != "" {
		t.Row("Deny for *", "applies to "+scope.Description())
	}
}
