package segment

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
)

// TestRescue removes, moves or replaces the files of an open log. After reopening, the log must
// have all records, including the records written after the removal.
func TestRescue(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: it replaces open files and removes their directory")
	}
	for name, harm := range map[string]func(dir, file string) error{
		"removed":  func(_, file string) error { return os.Remove(file) },
		"moved":    func(dir, file string) error { return os.Rename(file, filepath.Join(filepath.Dir(dir), "elsewhere")) },
		"replaced": func(_, file string) error { return os.WriteFile(file+"~", []byte("old"), 0o600) },
		"all gone": func(dir, _ string) error { return os.RemoveAll(dir) },
	} {
		for _, ordered := range []bool{false, true} {
			dir := filepath.Join(t.TempDir(), "segments")
			opts := Options{SegmentBytes: 100_000, Ordered: ordered}
			if ordered {
				opts.ZeroAhead = 10_000
			}

			l := open(t, dir, opts, nil)
			var places []Location
			var blocks []blockapi.Block
			write := func() {
				for range 15 {
					b := blocktest.BlockOf(blocktest.Random(9000))
					blocks, places = append(blocks, b), append(places, add(t, l, b))
				}
			}

			write()
			for _, seg := range l.Segments() {
				file := Path(dir, seg.ID)
				if err := harm(dir, file); err != nil {
					t.Fatal(name, err)
				}
				if name == "replaced" {
					if err := os.Rename(file+"~", file); err != nil {
						t.Fatal(err)
					}
				}
			}

			if name != "all gone" { // without the directory, writes fail until the directory is recreated
				write()
			}
			before := l.Bytes()
			if err := l.Rescue(); err != nil {
				t.Fatal(name, err)
			}
			if after := l.Bytes(); after < before || after > before+2*fileHeader+pageBytes {
				t.Errorf("%s: %d bytes became %d", name, before, after)
			}

			write()
			for i, at := range places {
				check(t, l, at, blocks[i].Data)
			}

			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			l = open(t, dir, opts, nil)
			for i, at := range places {
				check(t, l, at, blocks[i].Data)
			}
		}
	}
}

// TestRescueSkipsAnUnchangedDirectory checks that Rescue skips the files while the directory is unchanged, and does
// not restore a segment that the log itself has removed.
func TestRescueSkipsAnUnchangedDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: it replaces open files and removes their directory")
	}

	dir := filepath.Join(t.TempDir(), "segments")
	l := open(t, dir, Options{SegmentBytes: 10_000}, nil)
	for range 5 {
		add(t, l, blocktest.BlockOf(blocktest.Random(9000)))
	}

	if err := l.Remove(1); err != nil {
		t.Fatal(err)
	}
	old := time.Now().Add(-time.Hour)
	if err := os.Chtimes(dir, old, old); err != nil {
		t.Fatal(err)
	}
	if err := l.Rescue(); err != nil || !l.intactAt.Equal(old.Truncate(time.Nanosecond)) {
		t.Errorf("got %v, %v; want an unchanged time of the last intact state", err, l.intactAt)
	}

	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 4 {
		t.Error(files, err)
	}

	// Rescue returns an error if it cannot restore the files.
	if err := os.RemoveAll(filepath.Dir(dir)); err != nil {
		t.Fatal(err)
	}
	if err := l.Rescue(); err == nil || !strings.Contains(err.Error(), "is gone") {
		t.Error(err)
	}
}
