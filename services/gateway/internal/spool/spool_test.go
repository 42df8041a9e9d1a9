package spool

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

var content = bytes.Repeat([]byte("confidential "), 20_000)

func filled(t *testing.T) *File {
	t.Helper()
	f := New(t.TempDir(), slog.Default()).Create()
	if f == nil || !f.Append(content[:7]) || !f.Append(content[7:]) {
		t.Fatal("cannot write a spool file")
	}
	t.Cleanup(f.Close)
	return f
}

func TestFileIsEncryptedAndUnnamed(t *testing.T) {
	f := filled(t)
	raw := make([]byte, len(content))
	if _, err := f.file.ReadAt(raw, 0); err != nil || bytes.Contains(raw, []byte("confidential")) {
		t.Errorf("the file holds plaintext, or %v", err)
	}
	// Windows may list a deleted file until it is closed.
	if names, err := os.ReadDir(f.dir.path); err != nil || len(names) > 0 && runtime.GOOS != "windows" {
		t.Errorf("the directory has %v, %v", names, err)
	}
	if got, err := io.ReadAll(f); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
}

func TestCorruptFileIsNotReadToItsEnd(t *testing.T) {
	for name, corrupt := range map[string]func(*os.File) error{
		"overwritten": func(f *os.File) error { _, err := f.WriteAt(make([]byte, 16), 100); return err },
		"truncated":   func(f *os.File) error { return f.Truncate(100) },
	} {
		f := filled(t)
		if err := corrupt(f.file); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(f); err == nil || len(got) == len(content) {
			t.Errorf("%s: read %d bytes, %v", name, len(got), err)
		}
	}
}

func TestSpoolLeavesDiskSpaceFree(t *testing.T) {
	for _, c := range []struct {
		used, free int64
		want       bool
	}{{256<<20 - 1, 1 << 20, true}, {256 << 20, 2<<30 - 1, false}, {256 << 20, 2 << 30, true}} {
		d := New(t.TempDir(), slog.New(slog.DiscardHandler))
		d.bytes.Store(c.used)
		d.free = func(string) (int64, error) { return c.free, nil }
		f := d.Create()
		if (f != nil) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
		if f != nil {
			f.Close()
		}
	}
}

func TestUnusableDirectoryIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	d := New(filepath.Join(t.TempDir(), "missing"), slog.New(slog.NewTextHandler(&log, nil)))
	for range 2 {
		if d.Create() != nil || strings.Count(log.String(), "HANGAR_SPOOL_DIR") != 1 {
			t.Errorf("log: %s", &log)
		}
	}
}

func TestOpenFilesDoNotGrowIntoTheReserve(t *testing.T) {
	d := New(t.TempDir(), slog.New(slog.DiscardHandler))
	d.KeepFree = 600
	d.free = func(string) (int64, error) { return 1000 - d.Bytes(), nil }
	f := d.Create()
	defer f.Close()

	if !f.Append(content[:400]) || f.Append(content[:1]) {
		t.Errorf("the spool took %d bytes, want 400", d.Bytes())
	}
}
