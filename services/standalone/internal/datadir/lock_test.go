package datadir

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestOneUserPerDirectory(t *testing.T) {
	dir := t.TempDir()
	lock, err := Lock(dir, Server)
	if err != nil {
		t.Fatal(err)
	}
	for _, use := range []Use{Server, Cluster} {
		if _, err := Lock(dir, use); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("a second lock: %v", err)
		}
	}
	lock.Close()
	again, err := Lock(dir, Server)
	if err != nil {
		t.Fatal(err)
	}
	again.Close()
}

// TestADirectoryKeepsItsUse: server and cluster would overwrite each other's
// credentials, of which there may be no other copy.
func TestADirectoryKeepsItsUse(t *testing.T) {
	for use, file := range map[Use]string{Server: "", Cluster: ClusterFile} {
		dir := t.TempDir()
		if err := WriteAccess(dir, Access{AccessKey: "GK"}); err != nil {
			t.Fatal(err)
		}
		if file != "" {
			if err := os.WriteFile(filepath.Join(dir, file), []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Lock(dir, 1-use); err == nil || !strings.Contains(err.Error(), "belongs to") {
			t.Errorf("use %d of a directory made for %d: %v", 1-use, use, err)
		}
		lock, err := Lock(dir, use)
		if err != nil {
			t.Fatal(err)
		}
		lock.Close()
	}
}

func TestAFolderOfSomebodyElse(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: the root directory is writable or read-only elsewhere")
	}
	if os.Getuid() == 0 {
		t.Skip("root may write everywhere")
	}
	if _, err := Lock("/", Server); err == nil || !strings.Contains(err.Error(), "must own /") {
		t.Errorf("a lock in root's folder: %v", err)
	}
}
