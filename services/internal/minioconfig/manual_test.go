package minioconfig

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

var update = flag.Bool("update", false, "write the manual's tables instead of comparing them")

func TestManualMatchesTheTable(t *testing.T) {
	checkPage(t, "minio-settings.md", "<!-- settings -->\n", requestsMarkdown()+markdown())
	checkPage(t, "import.md", "<!-- differences -->\n", differencesMarkdown())
}

// checkPage compares or writes the generated part of a page, which follows the line begin.
func checkPage(t *testing.T, name, begin, generated string) {
	const end = "\n<!-- end -->\n"
	path := "../../../docs/reference/" + name
	have := string(require.Value(os.ReadFile(path))(t))
	before, rest, _ := strings.Cut(have, begin)
	_, after, _ := strings.Cut(rest, end)
	want := before + begin + generated + end + after

	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	} else if have != want {
		t.Errorf("%s does not match the code: run this test with -update", path)
	}
}

func differencesMarkdown() string {
	var b strings.Builder
	for i, d := range Differences {
		if i == 0 || d.Topic != Differences[i-1].Topic {
			fmt.Fprintf(&b, "\n**%s**\n\n", d.Topic)
		}
		fmt.Fprintf(&b, "- %s\n", d.Text)
	}
	return b.String()
}

func requestsMarkdown() string {
	var b strings.Builder
	b.WriteString("\n## Requests\n\nMinIO corrects some requests that AWS takes literally or refuses. The first two rows apply to the root user, " +
		"users with attached policies and anonymous clients, and not to keys from `hangar key create`.\n\n" +
		"| request | in `hangar minio server` | switch |\n|---|---|---|\n")
	for _, r := range Requests {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", r.Form, r.Treatment, code(r.Switch))
	}
	return b.String()
}

var headings = map[Kind]string{
	Translated: "## Translated\n\n| MinIO | Hangar | default | note |\n|---|---|---|---|",
	Unsupported: "## Restrictions that Hangar cannot keep\n\nThese stop a new takeover, and are the problem `minio-settings` on any other store. " +
		"To do without one, name it as the message does: `HANGAR_MINIO_IGNORE=MINIO_WORM,--ftp`.\n\n| MinIO | consequence |\n|---|---|",
	Harmless: "## Harmless to ignore\n\nThe log names the variables among these.\n\n| MinIO | reason |\n|---|---|",
}

func markdown() string {
	var b strings.Builder
	for i, s := range Table {
		if i == 0 || s.Kind != Table[i-1].Kind {
			fmt.Fprintf(&b, "\n%s\n", headings[s.Kind])
		}

		var names []string
		for _, name := range s.Flags {
			names = append(names, code("--"+name))
		}
		if s.Stored != "" {
			names = append(names, code(s.Stored))
		}
		variables := s.Variables()
		if s.Kind == Harmless {
			variables = s.Names
		}
		for _, name := range variables {
			names = append(names, code(name))
		}

		cells := []string{strings.Join(names, ", ")}
		if s.Kind == Translated {
			cells = append(cells, code(s.Becomes), code(s.Default))
		}
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(cells, " | "), s.Note)
	}
	return b.String()
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
