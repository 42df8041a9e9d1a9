package minioconfig

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/require"
)

var update = flag.Bool("update", false, "write the tables of docs/operations/minio-settings.md instead of comparing them")

func TestManualMatchesTheTable(t *testing.T) {
	const path, begin = "../../../docs/operations/minio-settings.md", "<!-- settings -->\n"
	have := string(require.Value(os.ReadFile(path))(t))
	introduction, _, _ := strings.Cut(have, begin)
	want := introduction + begin + markdown()

	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	} else if have != want {
		t.Errorf("%s does not match the code: run this test with -update", path)
	}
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
