package cli_test

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
)

func TestMissingDataDirectoryIsAUsageError(t *testing.T) {
	for _, name := range []string{"secrets", "renew"} {
		_, err := run(t, "init", name)
		if coded, ok := errors.AsType[*command.Error](err); !ok || coded.Code != command.ExitUsage || !strings.Contains(err.Error(), "--data DIR") {
			t.Errorf("hangar init %s: %v, want a usage error", name, err)
		}
	}
}

func TestCommandsOfOtherToolsGetAHint(t *testing.T) {
	named := regexp.MustCompile(`hangar ((?:bucket|key) [a-z-]+)`)
	for typed, want := range map[string]string{
		"mb photos":                        "hangar bucket create NAME",
		"mb --ignore-existing photos":      "hangar bucket create NAME",
		"ls":                               "hangar bucket list",
		"ls -r photos":                     "hangar bucket list",
		"s3 ls":                            "hangar bucket list",
		"cp cat.jpg s3://photos":           "hangar key env KEY",
		"user add ann password":            "hangar key create NAME",
		"admin user add local ann":         "hangar key create NAME",
		"key policy app a.json --remove":   "takes no FILE",
		"user ls":                          "hangar key list",
		"bucket quota photos --hard 10GiB": "hangar bucket set-quotas BUCKET",
	} {
		_, err := run(t, strings.Fields(typed)...)
		var coded interface{ ExitCode() int }
		if !errors.As(err, &coded) || coded.ExitCode() != command.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("hangar %s: %v, want %s", typed, err, want)
			continue
		}
		for _, words := range named.FindAllStringSubmatch(err.Error(), -1) {
			if _, rest, err := cli.New("test", standalone.Commands("test")).Find(strings.Fields(words[1])); err != nil || len(rest) > 0 {
				t.Errorf("hangar %s names %s, which does not exist", typed, words[0])
			}
		}
	}
}
