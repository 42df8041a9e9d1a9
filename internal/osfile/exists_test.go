package osfile

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestMayExist(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	want := map[string]bool{"file": true, "missing": false, "file/below": false}
	if runtime.GOOS != "windows" { // a loop of links makes a lookup fail for root too
		if err := os.Symlink("loop", filepath.Join(dir, "loop")); err != nil {
			t.Fatal(err)
		}
		want["loop/below"] = true
	}

	for name, want := range want {
		if got := MayExist(dir, name); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
		unknown := name == "loop/below"
		if got, err := Exists(dir, name); got != (want && !unknown) || (err != nil) != unknown {
			t.Errorf("Exists of %s: got %t, %v", name, got, err)
		}
	}
}
