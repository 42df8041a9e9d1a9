package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/internal/smallfile"
)

func TestHugeFilesAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("huge", make([]byte, smallfile.MaxBytes+1), 0o600))
	require.NoError(t, os.WriteFile("apply.yaml", []byte("keys: {app: {secret: {file: huge}}}"), 0o600))
	require.NoError(t, os.Mkdir("store", 0o700))
	require.NoError(t, os.Link("huge", filepath.Join("store", "credentials.json")))

	for _, c := range []struct{ variable, command string }{
		{"HANGAR_ADMIN_TOKEN_FILE", "status"},
		{"", "status --token secret --ca huge"},
		{"", "status --data store"},
		{"", "seal key new huge"},
		{"", "seal key wrap huge --vault hangar"},
		{"", "restore store --list --key-file huge"},
		{"", "apply apply.yaml"},
	} {
		t.Run(c.command, func(t *testing.T) {
			t.Setenv("HANGAR_ADMIN_TOKEN", "")
			if c.variable != "" {
				t.Setenv(c.variable, "huge")
			}
			_, err := run(t, strings.Fields(c.command)...)
			if err == nil || !strings.Contains(err.Error(), "is larger than 4 MiB") {
				t.Errorf("got %v, want a refusal of the file", err)
			}
		})
	}
}
