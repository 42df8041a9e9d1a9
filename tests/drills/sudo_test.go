package drills

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestCommandsOfRootKeepTheOwner runs the commands that write into a server's directories as root.
func TestCommandsOfRootKeepTheOwner(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can start it as somebody else")
	}

	const user = 12345
	check := func(dir string, commands func()) {
		t.Helper()
		harness.Command(t, nil, "chown", "-R", "12345:12345", dir)
		commands()
		require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			uid, _, _ := osfile.Owner(info)
			return require.That(uid == user, "%s belongs to user %d, want %d", path, uid, user)
		}))
	}

	s := harness.Start(t)
	usb := t.TempDir()
	s.Hangar("backup", usb, "--new")
	s.Hangar("k2v", "insert", harness.Bucket, "partition", "sort", "value")
	require.NoError(t, os.Remove(filepath.Join(usb, "lock")))
	check(usb, func() {
		s.Hangar("backup", usb, "--keep", "30d")
		s.Hangar("backup", usb, "--forget", "1")
	})

	s.Stop()
	check(s.Dir, func() {
		file := filepath.Join(t.TempDir(), "control")
		s.Hangar("control", "export", file)
		s.Hangar("control", "restore", file, "--force", "--yes")
		s.Hangar("meta", "restore", "--empty", strings.Repeat("ab", 16), "--to", filepath.Join(s.Dir, "restored"))
	})

	secrets := t.TempDir()
	initialize := func() { harness.Command(t, nil, harness.Bin(t, "hangar"), "init", "secrets", "--data", secrets) }
	initialize()
	check(filepath.Join(secrets, "nats"), initialize)
}
