package freespace

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// TestQuotaOfASubvolume checks that a Btrfs quota limits the reported free space. The test needs
// permission to mount file systems.
func TestQuotaOfASubvolume(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: Btrfs")
	}
	if os.Getuid() != 0 {
		t.Skip("it takes root to mount")
	}

	dir := t.TempDir()
	at := filepath.Join(dir, "mounted")
	home := filepath.Join(dir, "mounted", "home")
	for _, c := range []string{
		"truncate -s 400M image", "/sbin/mkfs.btrfs -q image", "mkdir mounted", "mount -o loop image mounted",
		"btrfs subvolume create mounted/home", "btrfs quota enable mounted", "btrfs qgroup limit 50M mounted/home",
	} {
		words := strings.Fields(c)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Skipf("%s: %v: %s", c, err, out)
		}

		if words[0] == "mount" {
			t.Cleanup(func() {
				if out, err := exec.Command("umount", at).CombinedOutput(); err != nil {
					t.Errorf("%v: %s", err, out)
				}
			})
		}
	}

	data := filepath.Join(home, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}

	const mib = 1 << 20
	if free, err := Ask(data); err != nil || free < 49*mib || free > 50*mib {
		t.Errorf("%d bytes are free, %v", free, err)
	}
	if size, err := Size(data); err != nil || size != 50*mib {
		t.Errorf("%d bytes in all, %v", size, err)
	}
	if free, err := Ask(at); err != nil || free < 100*mib {
		t.Errorf("%d bytes are free beside it, %v", free, err)
	}

	if err := os.WriteFile(filepath.Join(data, "file"), bytes.Repeat([]byte("x"), 20*mib), 0o600); err != nil {
		t.Fatal(err)
	}
	if free, err := Ask(data); err != nil || free > 30*mib || free < 25*mib {
		t.Errorf("%d bytes are free after 20 MiB were written, %v", free, err)
	}

	began := time.Now()
	for range 1000 {
		if _, err := Ask(data); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%v for a question", time.Since(began)/1000)
}
