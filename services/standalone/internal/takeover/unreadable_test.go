//go:build unix

package takeover

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// A symbolic link to itself cannot be examined by any user, as a closed folder cannot by another one.
func TestInaccessibleFolderIsNeitherCorruptNorAStore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "loop")
	require.NoError(t, os.Symlink(dir, dir))

	_, plain := IsPlainStore(dir)
	for name, err := range map[string]error{"CheckDataDir": CheckDataDir(dir), "IsPlainStore": plain} {
		if !errors.Is(err, syscall.ELOOP) || strings.Contains(err.Error(), "corrupt") {
			t.Errorf("%s: got %v, want only the error of the system", name, err)
		}
	}
}
