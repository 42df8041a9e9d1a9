package journal_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/journal/journaltest"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// After a power loss only the journal has the last commits, so no stored position shows that they were synced.
func TestCorruptionIsNotTruncatedAsTorn(t *testing.T) {
	const commits = 6
	for name, c := range map[string]struct {
		record  int   // each commit has two: a body, then its journal record
		offset  int64 // from the start of the record's data
		refused bool
	}{
		"a body":                      {2, 0, true},
		"a body's header":             {2, -20, true},
		"a journal record":            {3, 0, true},
		"a journal record's header":   {3, -20, true},
		"the last commit but one":     {9, 0, true},
		"the last body is torn":       {10, 0, false},
		"the last body lacks a start": {10, -20, false},
		"the last record is torn":     {11, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir, before := t.TempDir(), t.TempDir()
			begin(t, dir).stop(t)
			rows := filepath.Join(dir, journaltest.RowsDir)
			require.NoError(t, os.CopyFS(before, os.DirFS(rows)))

			p := begin(t, dir)
			p.commitAll(t, rand.New(rand.NewPCG(7, 8)), 1, commits)
			var records []segment.Entry
			require.NoError(t, p.Log().Scan(p.Log().Segments()[0].ID, func(e segment.Entry) error {
				records = append(records, e)
				return nil
			}))
			p.stop(t)
			require.NoError(t, os.RemoveAll(rows))
			require.NoError(t, os.Rename(before, rows))

			path := require.Value(glob.In(dir, journaltest.LogDir, "*.seg"))(t)[0]
			corrupt := require.Value(os.ReadFile(path))(t)
			corrupt[records[c.record].Offset+c.offset] ^= 0xff
			require.NoError(t, os.WriteFile(path, corrupt, 0o600))

			want := int64(c.record / 2)
			if c.refused {
				p, err := start(t, dir, -1)
				if !errors.Is(err, journal.ErrLacking) {
					t.Fatalf("opening: got %v, want %v", err, journal.ErrLacking)
				}
				require.NoError(t, p.base.Close())
				if !bytes.Equal(require.Value(os.ReadFile(path))(t), corrupt) {
					t.Fatal("the refused journal was changed")
				}
			}

			p = require.Value(start(t, dir, -1, func(o *journal.Options) { o.Restored = c.refused }))(t)
			if got := p.Counters().Replayed.Load(); got != want {
				t.Errorf("replayed commits: got %d, want %d", got, want)
			}
			p.stop(t)
		})
	}
}
