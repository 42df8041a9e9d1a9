package minio

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestEditedFilesNeedARestart(t *testing.T) {
	for variable, prefix := range map[string]string{"MINIO_CONFIG_ENV_FILE": "MINIO_ROOT_PASSWORD=", "MINIO_ROOT_PASSWORD_FILE": ""} {
		file := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(file, []byte(prefix+"first-password"), 0o600))
		start := require.Value(Read([]string{"server", "data"}, []string{"MINIO_ROOT_USER=root", variable + "=" + file}))(t)
		require.NoError(t, start.CheckUnchanged())

		require.NoError(t, os.WriteFile(file, []byte(prefix+"second-password"), 0o600))
		if start.CheckUnchanged() == nil {
			t.Errorf("%s has a new password: got no error", variable)
		}
	}
}
