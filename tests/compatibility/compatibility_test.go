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

var record = flag.String("record", "", "replace the lists in testdata with those of this released commit")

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

func writeList(t *testing.T, name string, entries []string) {
	t.Helper()
	text := "# " + *record + "\n" + strings.Join(entries, "\n") + "\n"
	require.NoError(t, os.WriteFile("testdata/"+name+".txt", []byte(text), 0o644))
}

// readList returns the lines of a file in testdata, without comments and empty lines.
func readList(t *testing.T, name string) []string {
	t.Helper()
	text := require.Value(os.ReadFile("testdata/" + name + ".txt"))(t)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

func TestNothingIsRemoved(t *testing.T) {
	t.Parallel()
	breaks := readList(t, "breaks")
	var missing []string
	for name, list := range listers {
		if *record != "" {
			writeList(t, name, list.sorted(t, treeAt(t, *record)))
		}
		missing = append(missing, removed(readList(t, name), list.sorted(t, os.DirFS(root)))...)
	}
	slices.Sort(breaks)
	slices.Sort(missing)

	for _, entry := range removed(missing, breaks) {
		t.Errorf("the previous release has %q, which was removed or changed: restore it, or see testdata/breaks.txt", entry)
	}
	for _, entry := range removed(breaks, missing) {
		t.Errorf("testdata/breaks.txt lists %q, which was not removed since the previous release: delete the line", entry)
	}
}

// TestRemovalsAreFound edits a small source tree, and expects exactly the incompatible edits
// to be reported.
func TestRemovalsAreFound(t *testing.T) {
	t.Parallel()
	const source = "package adminv2\nimport \"" + module + "shared/b\"\nconst Max = 1\nfunc Get(key, id string) error\nfunc helper()\n" +
		"type Key struct { *b.Base; ID string `json:\"id,omitempty\"`; hidden b.Secret; Zone zoneName }\nfunc (k *Key) Valid() bool\n" +
		"type Store interface { Put(k Key) }\n"
	const exposed = "package b\ntype Base struct { Levels []Level; Next *Base }\ntype Level uint8\nfunc (Level) Needs()\ntype Secret struct{}\n"
	files := map[string]string{
		"docs/reference/cli.md": "| `--json` | x |\n### `hangar key delete KEY`\n| `-y, --yes` | x |\n### `hangar status`\n| `--wait duration` | x |\n",
		"docs/reference/config.md": "## `gateway`\n| `HANGAR_A`<br>`HANGAR_A_FILE` | `1` | x |\n" +
			"## `meta`\n| `HANGAR_A` | `2` | x |\n",
		"docs/reference/metrics.md":   "| `hangar_up` | gauge | `node` `zone` | x |\n",
		"docs/openapi.json":           `{"components": {"schemas": {"Quota": {"properties": {"maxSize": {"type": "integer"}}}}}, "paths": {"/v2/GetKey": {"get": {"parameters": [{"name": "search"}]}}}}`,
		"shared/cluster/adminv2/a.go": source,
		"shared/b/b.go":               exposed,
		"client/k2v/k2v.go":           "package k2v\nfunc Dial()\n",
		"shared/c/c.go":               "package c\nfunc Private()\n",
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
		{"Quota", "Limit", "schema Quota; schema Quota.maxSize integer"},
		{"integer", "string", "schema Quota.maxSize integer"},
		{"Dial", "Open", "client/k2v Dial()"},
		{"Levels []Level;", "", "shared/b Base.Levels []Level; shared/b Level; shared/b Level = uint8"},
		{"uint8", "string", "shared/b Level = uint8"},
		{"Max", "max", "shared/cluster/adminv2 Max"},
		{"key, id string", "key string", "shared/cluster/adminv2 Get(string, string) (error)"},
		{"*b.Base;", "Base *b.Base;", "shared/cluster/adminv2 Key.(embedded) *b.Base"},
		{"ID string", "ID int", "shared/cluster/adminv2 Key.ID string"},
		{"id,omitempty", "keyId", "shared/cluster/adminv2 Key.ID json:id"},
		{"Valid() bool", "Valid() error", "shared/cluster/adminv2 Key.Valid() (bool)"},
		{"Put(k Key)", "", "shared/cluster/adminv2 Store.Put(Key)"},
		// Compatible edits.
		{"delete KEY", "delete [KEY]", ""},
		{"`zone`", "`zone` `role`", ""},
		{"key, id string", "name string, version string", ""},
		{"hidden int", "Added int", ""},
		{"helper", "other", ""},
		{"zoneName", "place", ""},
		{"Private", "Other", ""},
		{"Needs", "Wants", ""},
		{"Secret", "Password", ""},
	} {
		if got := strings.Join(removed(released, entries(strings.NewReplacer(c.before, c.after))), "; "); got != c.want {
			t.Errorf("%q to %q removes %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
