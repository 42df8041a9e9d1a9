package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestRotateAdminTokenOfASecretsDirectory(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, AdminTokenFile)
	require.NoError(t, WriteAccess(dir, Access{AdminToken: "leaked", AccessKey: "GK1"}))
	require.NoError(t, os.Mkdir(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, []byte("leaked\n"), 0o600))

	for range 2 {
		require.NoError(t, RotateAdminToken(dir))
		a := require.Value(ReadAccess(dir))(t)
		stored := string(require.Value(os.ReadFile(file))(t))
		if a.AdminToken == "leaked" || stored != a.AdminToken+"\n" || a.AccessKey != "GK1" {
			t.Errorf("got %+v and the file %q, want the same new token in both", a, stored)
		}

		require.NoError(t, a.CheckAdminToken(a.AdminToken))
		if a.CheckAdminToken("leaked") == nil {
			t.Error("a server may start with the replaced token")
		}
	}
}
