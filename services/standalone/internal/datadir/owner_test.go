package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/test/require"
)

func TestKeepOwnerStaysInTheDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can start it as somebody else")
	}

	const user = 12345
	data := t.TempDir()
	outside := t.TempDir()
	require.NoError(t, os.Chown(data, user, user))

	nested := filepath.Join(data, "new", "meta")
	require.NoError(t, KeepOwner(nested, func() error { return os.MkdirAll(nested, 0o700) }))

	missing := filepath.Join(data, "missing")
	require.NoError(t, KeepOwner(missing, func() error { return os.Symlink(outside, missing) }))

	moved := filepath.Join(data, "moved")
	require.NoError(t, KeepOwner(nested, func() error {
		require.NoError(t, os.Rename(nested, moved))
		return os.Symlink(outside, nested)
	}))

	for path, want := range map[string]int{filepath.Dir(nested): user, moved: user, outside: 0} {
		if got, _, _ := osfile.Owner(require.Value(os.Stat(path))(t)); got != want {
			t.Errorf("%s belongs to user %d, want %d", path, got, want)
		}
	}
}
