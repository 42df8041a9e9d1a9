package minioserver

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

func TestLiteralKeysOutliveAnInterruptedStart(t *testing.T) {
	start := func(dir string) bool {
		saved := require.Value(datadir.ReadAccess(dir))(t)
		require.NoError(t, NoteLiteralKeys(dir, &saved))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "upload-expiry"), nil, 0o600))
		return saved.LiteralKeys
	}

	for release, c := range map[string]struct {
		saved datadir.Access
		want  bool
	}{
		"1.1": {datadir.Access{Owners: "root"}, true},
		"1.2": {datadir.Access{Owners: "root", MinIOOpenID: true}, false},
	} {
		dir := t.TempDir()
		require.NoError(t, datadir.WriteAccess(dir, c.saved))
		for attempt := range 2 {
			if got := start(dir); got != c.want {
				t.Errorf("directory of %s, start %d: literal keys %t, want %t", release, attempt+1, got, c.want)
			}
		}
	}
}
