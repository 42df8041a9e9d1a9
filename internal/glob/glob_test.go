package glob_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/glob"
)

func TestDirectoryIsNotAPattern(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"disk 1", "disk [1]", "disk ["} {
		dir := filepath.Join(root, name)
		if got, err := glob.In(dir, "*", "*.seg"); got != nil || err != nil {
			t.Errorf("missing directory %s: %q, %v", name, got, err)
		}
		file := filepath.Join(dir, "segments", "1.seg")
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if got, err := glob.In(dir, "*", "*.seg"); !slices.Equal(got, []string{file}) || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
