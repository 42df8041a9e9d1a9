package disks

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
)

// inTempDir makes relative paths and the state directory those of the test.
func inTempDir(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
}

// open also waits for the copies that Sync leaves running.
func open(o Options, paths string) (*Set, error) {
	o.Paths, o.Check = strings.Split(paths, ","), func(string) error { return nil }
	s, err := Open(o)
	for i := 0; err == nil && i < len(s.m.Disks); i++ {
		if d := s.m.Disks[i]; d.online() {
			err = s.update(d)
		}
	}
	return s, err
}

func TestOpenRefuses(t *testing.T) {
	inTempDir(t)
	for _, paths := range []string{"a,b", "x,y"} {
		_, err := open(Options{}, paths)
		require.NoError(t, err)
	}

	require.NoError(t, os.MkdirAll("single/meta", 0o700))
	require.NoError(t, os.WriteFile("y/disks.json", []byte(`{"format":2}`), 0o600))
	for _, c := range []struct {
		o           Options
		paths, want string
	}{
		{Options{}, "new", "2 to 128 disks"},
		{Options{Copies: 3}, "new,new2", "3 to 128 disks"},
		{Options{Copies: 4}, "new,new2", "is not 1, 2 or 3"},
		{Options{}, "new, ./new/", "listed twice"},
		{Options{MustExist: true}, "new,new2", "are they mounted"},
		{Options{Spread: true}, "new,new2", "HANGAR_BLOCKS_DATA_DIRS"},
		{Options{}, "new,single", "name an empty directory"},
		{Options{}, "new,a,x", "different stores"},
		{Options{}, "x,y", "newer release"},
		{Options{Dir: "single"}, "a,b", "holds another store"},
	} {
		if _, err := open(c.o, c.paths); err == nil || !strings.Contains(err.Error(), c.want) || osfile.MayExist("new") {
			t.Errorf("%s: got %v, want %q and no new directory", c.paths, err, c.want)
		}
	}
}

func TestNewestCopyWinsInAnyOrder(t *testing.T) {
	inTempDir(t)
	o := Options{Dir: "data"}
	_, err := open(o, "a,b,c")
	require.NoError(t, err)
	require.NoError(t, os.Rename("a", "stale"))
	require.NoError(t, os.WriteFile("data/machine.json", []byte("new"), 0o600))
	_, err = open(o, "a,b,c,d")
	require.NoError(t, err)
	if osfile.MayExist("a") || osfile.MayExist("d") {
		t.Error("a directory became a disk while a disk was missing")
	}

	require.NoError(t, os.RemoveAll("data"))
	s, err := open(o, "stale,c,b")
	require.NoError(t, err)
	if got, err := os.ReadFile("stale/machine.json"); string(got) != "new" || len(s.Warnings()) > 0 {
		t.Errorf("the stale disk has %q, %v; warnings %q", got, err, s.Warnings())
	}
}

func TestCopyFilesAppendsToTheControlState(t *testing.T) {
	from, to, copied := t.TempDir(), t.TempDir(), map[string]stamp{}
	var last os.FileInfo
	for i, content := range [][]byte{bytes.Repeat([]byte("a"), 300), bytes.Repeat([]byte("a"), 400), bytes.Repeat([]byte("b"), 500)} {
		require.NoError(t, os.WriteFile(filepath.Join(from, "control.export"), content, 0o600))
		require.NoError(t, copyFiles(from, to, copied))
		got, err := os.ReadFile(filepath.Join(to, "control.export"))
		require.NoError(t, err)
		info, err := os.Stat(filepath.Join(to, "control.export"))
		require.NoError(t, err)
		if appended := os.SameFile(info, last); !bytes.Equal(got, content) || appended != (i == 1) {
			t.Errorf("version %d: %d bytes, appended: %t", i, len(got), appended)
		}
		last = info
	}
}
