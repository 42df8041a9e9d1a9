package harness

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// pinned lists the programs of which `make clients` installs one fixed version. Tests never use
// another copy, so that their result does not depend on the machine's packages.
var pinned = []string{"aws", "garage", "mc", "minio", "rclone", "restic", "s3cmd"}

// Program returns the path of a program, and skips the test if it is not installed.
func Program(t testing.TB, name string) string {
	t.Helper()
	path, found := FindProgram(t, name)
	if !found {
		t.Skipf("%s is not installed: `make clients` fetches it, or says how to install it", name)
	}
	return path
}

// FindProgram looks for a program in .tools, and then, unless it is pinned, on the machine.
func FindProgram(t testing.TB, name string) (path string, found bool) {
	t.Helper()
	candidates := []string{filepath.Join(Root(t), ".tools", "bin", name)}
	if !slices.Contains(pinned, name) {
		// PATH comes last, because the shim of a version manager may point nowhere.
		candidates = append(candidates, filepath.Join("/usr/bin", name), name)
	}

	for _, candidate := range candidates {
		if path, err := exec.LookPath(candidate); err == nil {
			return path, true
		}
	}
	return "", false
}

// EachVersion runs a test with the pinned version of a client, and with Debian's package of it.
func EachVersion(t *testing.T, name string, test func(t *testing.T, program string)) {
	t.Run("pinned", func(t *testing.T) { test(t, Program(t, name)) })
	t.Run("debian", func(t *testing.T) { test(t, Program(t, filepath.Join("/usr/bin", name))) })
}
