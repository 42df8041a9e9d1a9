package copycheck

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"hangar.example/hangar.git/internal/test/require"
)

// machine returns a root directory with a machine id, a bridge, and adapters with the given addresses.
func machine(id string, adapters ...string) fstest.MapFS {
	root := fstest.MapFS{
		"etc/machine-id":                     {Data: []byte(id + "\n")},
		"sys/class/net/br0/address":          {Data: []byte("virtual\n")},
		"sys/class/net/br0/addr_assign_type": {Data: []byte("0\n")},
	}
	for _, address := range adapters {
		at := "sys/class/net/eth-" + address
		root[at+"/device/vendor"] = &fstest.MapFile{}
		root[at+"/address"] = &fstest.MapFile{Data: []byte(address + "\n")}
		root[at+"/addr_assign_type"] = &fstest.MapFile{Data: []byte("0\n")}
	}
	return root
}

func TestEvidenceOfAnotherMachine(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	container := machine("other", "c")
	container[".dockerenv"] = &fstest.MapFile{}

	dir := t.TempDir()
	was := require.Value(observe(dir, machine("one", "a", "b")))(t)
	for name, c := range map[string]struct {
		root fstest.MapFS
		want string
	}{
		"restarted":            {machine("one", "a", "b"), ""},
		"one adapter replaced": {machine("one", "a", "c"), ""},
		"no adapter":           {machine("one"), ""},
		"in a container":       {container, ""},
		"cloned":               {machine("one", "c", "d"), "other network adapters"},
		"from a template":      {machine("two", "c"), "another machine id"},
		"reinstalled":          {machine("two", "a"), ""},
	} {
		got := evidence(was, require.Value(observe(dir, c.root))(t))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRenamedDirectoryIsNoCopy(t *testing.T) {
	root, dir, renamed := fstest.MapFS{}, filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "renamed")
	require.NoError(t, os.Mkdir(dir, 0o700))
	was := require.Value(observe(dir, root))(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, placeFile), require.Value(json.Marshal(was))(t), 0o600))

	// The clone of a file system keeps the identity of its directories.
	clone := place{Path: t.TempDir(), Directory: was.Directory}
	if evidence(was, clone) == "" {
		t.Error("a clone beside its original: got no evidence")
	}

	require.NoError(t, os.Rename(dir, renamed))
	if got := evidence(was, require.Value(observe(renamed, root))(t)); got != "" {
		t.Errorf("a renamed directory: got %q, want no evidence", got)
	}
}
