package segment

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// TestHolePunchingProbe runs the hole punching probe on real file systems. It needs permission to mount.
func TestHolePunchingProbe(t *testing.T) {
	for name, gives := range map[string]bool{"ext4": true, "xfs": true, "btrfs": false} {
		t.Run(name, func(t *testing.T) {
			dir := mounted(t, name)
			if got, err := probeHolePunching(dir); err != nil || got != gives {
				t.Errorf("got %v, %v; want %v", got, err, gives)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 1 { // lost+found
				t.Error(left, err)
			}
		})
	}
}

// mounted creates and mounts a file system of the given kind, and returns its directory.
func mounted(t *testing.T, kind string) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: loop devices and hole punching")
	}
	if os.Getuid() != 0 {
		t.Skip("it takes root to mount")
	}

	dir := t.TempDir()
	image, at := filepath.Join(dir, "image"), filepath.Join(dir, "mounted")
	for _, c := range [][]string{
		{"truncate", "-s", "400M", image}, {"/sbin/mkfs." + kind, "-q", image}, {"mkdir", at}, {"mount", "-o", "loop", image, at},
	} {
		if out, err := exec.CommandContext(t.Context(), c[0], c[1:]...).CombinedOutput(); err != nil {
			t.Skipf("%v: %v: %s", c, err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", at).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	return at
}
