package cli_test

import (
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/cli"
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

func TestHugeJSONInputIsRefused(t *testing.T) {
	api := httptest.NewServer(http.NotFoundHandler())
	defer api.Close()

	input := &io.LimitedReader{R: rand.Reader, N: 33 << 20}
	root := cli.New("test", standalone.Commands("test"))
	root.SetErr(io.Discard)
	root.SetIn(input)
	root.SetArgs([]string{"--endpoint", api.URL, "--token", "secret", "json-api", "CreateKey", "-"})

	err := cli.Run(t.Context(), root)
	if err == nil || !strings.Contains(err.Error(), "is larger than 32 MiB") {
		t.Errorf("got %v, want a refusal of the input", err)
	}
	if input.N == 0 {
		t.Error("the command has read all input, want it to stop at the limit")
	}
}
