package harness

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestAPinnedClientIsNeverTakenFromTheMachine(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, name := range []string{"aws", "unpinned"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	if got, found := FindProgram(t, "aws"); found && !strings.HasSuffix(got, "/.tools/bin/aws") {
		t.Errorf("aws: got %s, want the copy in .tools or none", got)
	}
	if got, _ := FindProgram(t, "unpinned"); filepath.Dir(got) != dir {
		t.Errorf("another program: got %q, want the one in %s", got, dir)
	}
}

func TestClientsInheritNoSettingsOfTheUser(t *testing.T) {
	for _, name := range []string{"AWS_PROFILE", "AWS_CA_BUNDLE", "RCLONE_S3_REGION", "RESTIC_REPOSITORY", "MC_HOST_local"} {
		t.Setenv(name, "the-users-own")
	}

	env := slices.Concat(Environ(), ClientEnv(t.TempDir(), "http://127.0.0.1:1"))
	for _, v := range env {
		// The aws cli refuses an empty AWS_CA_BUNDLE.
		if strings.HasSuffix(v, "=the-users-own") || v == "AWS_CA_BUNDLE=" {
			t.Errorf("the environment has %s, want it unset", v)
		}
	}
}
