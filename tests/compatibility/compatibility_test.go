package compatibility

import (
	"archive/zip"
	"bytes"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"hangar.example/hangar.git/internal/test/require"
)

const root = "../.."

var record = flag.String("record", "", "extend the lists in testdata from this released commit")

// lister returns one entry for each interface of one kind in a source tree.
type lister func(tree fs.FS) ([]string, error)

// listers are keyed by the name of their list in testdata.
var listers = map[string]lister{
	"commands": listCommands, "settings": listSettings, "metrics": listMetrics, "admin-api": listOperations, "go": listGoNames,
}

func (list lister) sorted(t *testing.T, tree fs.FS) []string {
	t.Helper()
	entries, err := list(tree)
	if err != nil {
		t.Fatal(err)
	}
	if len(entries) == 0 {
		t.Fatal("found no entries: has the format of the source changed?")
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// removed returns the released entries that the sorted current list lacks.
func removed(released, current []string) []string {
	return slices.DeleteFunc(slices.Clone(released), func(entry string) bool {
		_, found := slices.BinarySearch(current, entry)
		return found
	})
}

func treeAt(t *testing.T, commit string) fs.FS {
	t.Helper()
	git := exec.CommandContext(t.Context(), "git", "-C", root, "archive", "--format=zip", "-0", commit)
	git.Stderr = os.Stderr
	archive, err := git.Output()
	if err != nil {
		t.Fatalf("git archive %s: %v", commit, err)
	}
	tree, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// extendList adds a release's entries to a list in testdata. The entries of earlier releases stay.
func extendList(t *testing.T, file string, entries []string) {
	t.Helper()
	text := require.Value(os.ReadFile(file))(t)
	entries = append(entries, strings.Split(strings.TrimSpace(string(text)), "\n")[1:]...)
	slices.Sort(entries)

	lines := append([]string{"# " + *record}, slices.Compact(entries)...)
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

func TestNothingIsRemoved(t *testing.T) {
	t.Parallel()
	for name, list := range listers {
		t.Run(name, func(t *testing.T) {
			file := "testdata/" + name + ".txt"
			if *record != "" {
				extendList(t, file, list.sorted(t, treeAt(t, *record)))
			}

			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}

			lines := strings.Split(strings.TrimSpace(string(text)), "\n")
			release := strings.TrimPrefix(lines[0], "# ")
			for _, entry := range removed(lines[1:], list.sorted(t, os.DirFS(root))) {
				t.Errorf("release %s or an earlier one has %q, which was removed or changed: restore it (docs/compatibility.md)", release, entry)
			}
		})
	}
}

// TestRemovalsAreFound edits a small source tree, and expects exactly the incompatible edits
// to be reported.
func TestRemovalsAreFound(t *testing.T) {
	t.Parallel()
	const source = "package a\nconst Max = 1\nfunc Get(key, id string) error\nfunc helper()\n" +
		"type Key struct { *b.Base; ID string `json:\"id,omitempty\"`; hidden int; Zone zoneName }\nfunc (k *Key) Valid() bool\n" +
		"type Store interface { Put(k Key) }\n"
	files := map[string]string{
		"docs/cli.md": "| `--json` | x |\n### `hangar key delete KEY`\n| `-y, --yes` | x |\n### `hangar status`\n| `--wait duration` | x |\n",
		"docs/config.md": "## `gateway`\n| `HANGAR_A`<br>`HANGAR_A_FILE` | `1` | x |\n" +
			"## `meta`\n| `HANGAR_A` | `2` | x |\n",
		"docs/metrics.md":        "| `hangar_up` | gauge | `node` `zone` | x |\n",
		"docs/openapi.json":      `{"components": {"schemas": {"Quota": {}}}, "paths": {"/v2/GetKey": {"get": {"parameters": [{"name": "search"}]}}}}`,
		"shared/a/a.go":          source,
		"shared/a/internal/b.go": "package b\nfunc Private()\n",
	}

	entries := func(edit *strings.Replacer) (all []string) {
		tree := fstest.MapFS{}
		for name, text := range files {
			tree[name] = &fstest.MapFile{Data: []byte(edit.Replace(text))}
		}
		for _, list := range listers {
			all = append(all, list.sorted(t, tree)...)
		}
		slices.Sort(all)
		return all
	}

	released := entries(strings.NewReplacer())
	for _, c := range []struct{ before, after, want string }{
		{"--json", "--yaml", "hangar --json"},
		{"hangar status`", "hangar state`\nAlias: `hangar status`.", ""},
		{"-y, ", "", "hangar key delete -y"},
		{"hangar status", "hangar state", "hangar status; hangar status --wait"},
		{"<br>`HANGAR_A_FILE`", "", "gateway: HANGAR_A_FILE"},
		{"`HANGAR_A` | `2`", "`HANGAR_B` | `2`", "meta: HANGAR_A"},
		{"gauge", "counter", "hangar_up gauge"},
		{" `zone`", "", "hangar_up{zone}"},
		{`"get"`, `"post"`, "GET /v2/GetKey; GET /v2/GetKey?search"},
		{"Quota", "Limit", "schema Quota"},
		{"Max", "max", "shared/a Max"},
		{"key, id string", "key string", "shared/a Get(string, string) (error)"},
		{"*b.Base;", "", "shared/a Key.(embedded) *b.Base"},
		{"ID string", "ID int", "shared/a Key.ID string"},
		{"id,omitempty", "keyId", "shared/a Key.ID json:id"},
		{"Valid() bool", "Valid() error", "shared/a Key.Valid() (bool)"},
		{"Put(k Key)", "", "shared/a Store.Put(Key)"},
		// Compatible edits.
		{"delete KEY", "delete [KEY]", ""},
		{"`zone`", "`zone` `role`", ""},
		{"key, id string", "name string, version string", ""},
		{"hidden int", "Added int", ""},
		{"helper", "other", ""},
		{"zoneName", "place", ""},
		{"Private", "Other", ""},
	} {
		if got := strings.Join(removed(released, entries(strings.NewReplacer(c.before, c.after))), "; "); got != c.want {
			t.Errorf("%q to %q removes %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
