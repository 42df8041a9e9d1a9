package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// Page returns the text of a page of the manual, named by its path in docs without the extension.
func Page(t testing.TB, name string) string {
	t.Helper()
	return string(require.Value(os.ReadFile(filepath.Join(harness.Root(t), "docs", name+".md")))(t))
}

// Compare returns an error unless a command has printed the output that the text of a page shows
// below it. It is for the suites that run commands which TestManual cannot run.
func Compare(page, command, printed string) error {
	for _, s := range Steps(page) {
		if s.Command == command && s.Output != "" {
			return s.Check(printed)
		}
	}
	return fmt.Errorf("the page shows no output of %s, which printed:\n%s", command, printed)
}

var (
	codeBlock = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```")
	// looksTyped recognizes commands in a block that does not name its language.
	looksTyped = regexp.MustCompile(`\A(\w+=("[^"]*"|\S*) )*(hangar|aws|mc|curl|make|meta|blocks)( [a-z-]|\n)`)
)

// Step is a shell command of a page, with the output that the page shows below it.
type Step struct{ Command, Output string }

// Check returns an error if the command has not printed a line that the page shows.
func (s Step) Check(printed string) error {
	if line := missingLine(s.Output, printed); line != "" {
		return fmt.Errorf("%s does not print %q:\n%s", s.Command, line, printed)
	}
	return nil
}

// Steps returns the shell commands of a page, in order.
func Steps(page string) []Step {
	var all []Step
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		indent, language, text := block[1], block[2], block[3]
		transcript := (language == "" || language == "console") && strings.Contains("\n"+text, "\n"+indent+"$ ")
		if !transcript && language != "sh" && language != "bash" && (language != "" || !looksTyped.MatchString(text)) {
			continue
		}

		command := ""
		first := len(all)
		for line := range strings.Lines(text) {
			line = strings.TrimPrefix(line, indent)
			if command == "" {
				typed, prompt := strings.CutPrefix(line, "$ ")
				if transcript && !prompt && len(all) > first {
					all[len(all)-1].Output += line
				}
				if transcript && !prompt || strings.HasPrefix(line, "#") || line == "\n" {
					continue
				}
				line = typed
			}
			command += line
			if complete(command) {
				all = append(all, Step{Command: strings.TrimSuffix(command, "\n")})
				command = ""
			}
		}

		if command != "" { // an incomplete command: the shell will report it
			all = append(all, Step{Command: command})
		}
	}
	return all
}

// complete reports whether the given text is a complete shell command that needs no further line.
func complete(command string) bool {
	if strings.HasSuffix(command, "\\\n") {
		return false
	}
	complaint, err := exec.Command("bash", "-nc", command).CombinedOutput()
	return err == nil && len(complaint) == 0
}

// variable matches the values that differ between runs, machines and loads.
var variable = regexp.MustCompile(strings.Join([]string{
	`\b(GK\w+|[[:xdigit:]]{8,})\b`, // ids and secrets
	`\bnow\b|\b\d+ (second|minute|hour|day|week|month|year)s?( ago| from now)?\b`,
	`\b([\d.]+(h|ms|m|s|µs))+\b`,
	`\d+([.,]\d+)*( ([kKMGTP]i?)?B\b)?`,
}, "|"))

// normalize removes the alignment of a line, and replaces its variable values with #.
func normalize(line string) string {
	return variable.ReplaceAllString(strings.Join(strings.Fields(line), " "), "#")
}

// missingLine returns the first line of a page's output that the command did not print, or "". In a
// line, … matches any text. Further lines and another order are accepted, because progress reports
// and warnings depend on the machine, and many tables are sorted by random ids.
func missingLine(shown, printed string) string {
	var lines []string
	for line := range strings.Lines(strings.ReplaceAll(printed, "\r", "\n")) {
		lines = append(lines, normalize(line))
	}

	for line := range strings.Lines(shown) {
		want := normalize(line)
		if want == "" || want == "…" {
			continue
		}

		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*") + "$")
		if !slices.ContainsFunc(lines, pattern.MatchString) {
			return strings.TrimSpace(line)
		}
	}
	return ""
}
