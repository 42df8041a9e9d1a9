package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

func TestNewSealKeys(t *testing.T) {
	file := filepath.Join(t.TempDir(), "seal.key")
	run := func(args ...string) (string, error) {
		var out bytes.Buffer
		cmd := cli.New("test", standalone.Commands("test"))
		cmd.SetOut(&out)
		cmd.SetErr(&bytes.Buffer{})
		cmd.SetArgs(append([]string{"seal", "key", "new"}, args...))
		err := cli.Run(t.Context(), cmd)
		return out.String(), err
	}

	for n := range 3 {
		out, err := run(file)
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		keys, err := sealkey.Parse(string(text))
		if err != nil || len(keys) != n+1 || !strings.Contains(out, keys[n].Text()) || !strings.Contains(out, keys[n].ID.String()) {
			t.Fatalf("%d keys, %v, after\n%s", len(keys), err, out)
		}
	}

	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others may read the file: %v, %v", info, err)
	}
	if out, err := run(); err != nil {
		t.Error(err)
	} else if keys, err := sealkey.Parse(out); err != nil || len(keys) != 1 {
		t.Errorf("%q is no key: %v", out, err)
	}
	if err := os.WriteFile(file, []byte("a letter to a friend"), 0o600); err != nil {
		t.Fatal(err)
	}

	if _, err := run(file); err == nil || !strings.Contains(err.Error(), "was not changed") {
		t.Errorf("a key was added to a letter: %v", err)
	}
}
