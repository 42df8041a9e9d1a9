package journal_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/journal/journaltest"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// commitAndLoseRows leaves the commits of write only in the journal. It returns the last file and its records.
func commitAndLoseRows(t *testing.T, dir string, write func(*powered, *rand.Rand)) (path string, records []segment.Entry) {
	t.Helper()
	begin(t, dir).stop(t)
	rows, before := filepath.Join(dir, journaltest.RowsDir), t.TempDir()
	require.NoError(t, os.CopyFS(before, os.DirFS(rows)))

	p := begin(t, dir)
	write(p, rand.New(rand.NewPCG(7, 8)))
	last, _ := p.Log().End()
	require.NoError(t, p.Log().Scan(last, func(e segment.Entry) error {
		records = append(records, e)
		return nil
	}))
	p.stop(t)

	require.NoError(t, os.RemoveAll(rows))
	require.NoError(t, os.Rename(before, rows))
	return segment.Path(filepath.Join(dir, journaltest.LogDir), last), records
}

func flipByte(t *testing.T, path string, offset int64) {
	t.Helper()
	data := require.Value(os.ReadFile(path))(t)
	data[offset] ^= 0xff
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

// checkOpen checks whether the journal is refused, and how many commits it replays once its loss is accepted.
func checkOpen(t *testing.T, dir, path string, refused bool, replayed int64) {
	t.Helper()
	if refused {
		corrupt := require.Value(os.ReadFile(path))(t)
		for attempt := range 2 {
			p, err := start(t, dir, -1)
			if !errors.Is(err, journal.ErrLacking) {
				t.Fatalf("opening, attempt %d: got %v, want %v", attempt+1, err, journal.ErrLacking)
			}
			require.NoError(t, p.base.Close())
		}
		if !bytes.Equal(require.Value(os.ReadFile(path))(t), corrupt) {
			t.Fatal("the refused journal was changed")
		}
	}

	p := require.Value(start(t, dir, -1, func(o *journal.Options) { o.Restored = refused }))(t)
	if got := p.Counters().Replayed.Load(); got != replayed {
		t.Errorf("replayed commits: got %d, want %d", got, replayed)
	}
	p.stop(t)
}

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
		"the last header but one":     {9, -20, true},
		"the last body is torn":       {10, 0, false},
		"the last body lacks a start": {10, -20, false},
		"the last record is torn":     {11, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) { p.commitAll(t, r, 1, commits) })
			flipByte(t, path, records[c.record].Offset+c.offset)
			checkOpen(t, dir, path, c.refused, int64(c.record/2))
		})
	}
}

func TestFlippedBitInTheLastCommitIsCorrected(t *testing.T) {
	for name, c := range map[string]struct {
		record int
		offset int64
	}{"body": {2, 0}, "body's header": {2, -20}, "record": {3, 0}, "record's header": {3, -60}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) { p.commitAll(t, r, 1, 2) })
			data := require.Value(os.ReadFile(path))(t)
			data[records[c.record].Offset+c.offset] ^= 4
			require.NoError(t, os.WriteFile(path, data, 0o600))
			checkOpen(t, dir, path, false, 2)
		})
	}
}

// The last intact commit may lie in an earlier file than the torn end, and the rows may not have it yet.
func TestTornEndOfANewFile(t *testing.T) {
	for _, refused := range []bool{false, true} {
		dir := t.TempDir()
		path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) {
			p.commitAll(t, r, 1, 3)
			require.NoError(t, p.Log().Seal(p.Log().Segments()[0].ID))
			p.commitAll(t, r, 4, 1)
			if refused {
				p.commitAll(t, r, 5, 1)
			}
		})
		flipByte(t, path, records[0].Offset)
		if refused {
			flipByte(t, path, records[1].Offset-20)
		}
		checkOpen(t, dir, path, refused, 3)
	}
}

func TestCommitsBehindACorruptHeaderAreNoticed(t *testing.T) {
	t.Run("the file's first sector", func(t *testing.T) {
		dir := t.TempDir()
		path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) { p.commitAll(t, r, 1, 3) })
		flipByte(t, path, 0)
		flipByte(t, path, records[0].Offset-20)
		checkOpen(t, dir, path, true, 0)
	})

	t.Run("an earlier file", func(t *testing.T) {
		dir := t.TempDir()
		var first segment.Info
		commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) {
			p.commitAll(t, r, 1, 1)
			first = p.Log().Segments()[0]
			p.commitAll(t, r, 2, 2)
			require.NoError(t, p.Log().Seal(first.ID))
		})
		path := segment.Path(filepath.Join(dir, journaltest.LogDir), first.ID)
		flipByte(t, path, first.End)
		checkOpen(t, dir, path, true, 1)
	})

	t.Run("the later record is incomplete", func(t *testing.T) {
		dir := t.TempDir()
		path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) { p.commitAll(t, r, 1, 3) })
		flipByte(t, path, records[3].Offset-20)
		require.NoError(t, os.Truncate(path, records[5].End()-1))
		checkOpen(t, dir, path, true, 1)
	})
}

// An operator who must accept the rows of one node chooses by this number.
func TestRefusalCountsTheLostCommits(t *testing.T) {
	dir := t.TempDir()
	path, records := commitAndLoseRows(t, dir, func(p *powered, r *rand.Rand) { p.commitAll(t, r, 1, 6) })
	flipByte(t, path, records[3].Offset)

	p, err := start(t, dir, -1)
	require.NoError(t, p.base.Close())
	const want = "at least 4 of its commits, starting with number 2" // the sixth may be torn
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// The rows prove that the last commit was synced. A failed replay must not erase that proof.
func TestCorruptLastCommitStaysRefused(t *testing.T) {
	dir := t.TempDir()
	p := begin(t, dir)
	p.commitAll(t, rand.New(rand.NewPCG(7, 8)), 1, 3)
	last, end := p.Log().End()
	require.NoError(t, errors.Join(p.Log().Close(), p.base.Close())) // a crash, without a checkpoint

	path := segment.Path(filepath.Join(dir, journaltest.LogDir), last)
	flipByte(t, path, end-1)
	checkOpen(t, dir, path, true, 2)
}
