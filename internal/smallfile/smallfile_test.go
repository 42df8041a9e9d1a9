package smallfile

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func TestSizeLimit(t *testing.T) {
	content, err := ReadAll(io.LimitReader(rand.Reader, MaxBytes), "bundle")
	if err != nil || len(content) != MaxBytes {
		t.Errorf("a file at the limit: got %d bytes and %v, want all of it", len(content), err)
	}

	_, err = ReadAll(rand.Reader, "device")
	if err == nil || !strings.Contains(err.Error(), "device is larger than 4 MiB") {
		t.Errorf("an endless file: got %v, want a refusal", err)
	}
}

// Callers rely on this error for optional files.
func TestMissingFile(t *testing.T) {
	_, err := Read(filepath.Join(t.TempDir(), "missing"))
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want %v", err, fs.ErrNotExist)
	}
}

func TestSecretKeepsWhiteSpaceAndWarnsOnce(t *testing.T) {
	for _, c := range []struct {
		content, want string
		warnings      int
	}{
		{"hunter2\r\n\n", "hunter2", 0},
		{"hunter2 hunter2", "hunter2 hunter2", 0},
		{"hunter2 \n", "hunter2 ", 1},
		{"hunter2\t", "hunter2\t", 1},
		{"hunter2\u00a0", "hunter2\u00a0", 1},
		{" hunter2", " hunter2", 1},
	} {
		path := filepath.Join(t.TempDir(), "secret")
		var out strings.Builder
		for range 2 {
			if got := Secret(path, []byte(c.content), &out); got != c.want {
				t.Errorf("%q: got %q, want %q", c.content, got, c.want)
			}
		}
		if strings.Count(out.String(), path) != c.warnings || strings.Contains(out.String(), "hunter2") {
			t.Errorf("%q: got %q, want %d warnings, without the secret", c.content, out.String(), c.warnings)
		}
	}
}
