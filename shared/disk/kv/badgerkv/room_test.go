package badgerkv

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// openOnSmallDisk opens a store that believes in plenty of free space, as it does for a moment after
// another application has filled the disk. The function leave fills the disk up to the given rest.
func openOnSmallDisk(t *testing.T) (s *Store, leave func(bytes int64)) {
	disk := t.TempDir()
	if err := tmpfs.Mount(disk, "32m"); err != nil {
		t.Skipf("needs to mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, tmpfs.Unmount(disk)) })

	opt := flipOptions
	opt.FreeBytes = func(string) (int64, error) { return 1 << 40, nil }
	return require.Value(Open(filepath.Join(disk, "store"), opt))(t), func(bytes int64) {
		filler := filepath.Join(disk, "filler")
		require.NoError(t, os.RemoveAll(filler))
		free := require.Value(freespace.Ask(disk))(t)
		require.NoError(t, os.WriteFile(filler, make([]byte, max(0, free-bytes)), 0o600))
	}
}

func commitRandom(s *Store, key string) error {
	var b kv.Batch
	b.Set([]byte(key), []byte(rand.Text()))
	value := make([]byte, 400<<10)
	rand.Read(value)
	b.Set([]byte("z"+key), value)
	return s.Commit(&b)
}

func TestCommitAndCloseSurviveAFullDisk(t *testing.T) {
	s, leave := openOnSmallDisk(t)
	require.NoError(t, commitRandom(s, "first"))
	leave(0)
	if err := commitRandom(s, "second"); !fault.Is(err, fault.StorageFull) {
		t.Errorf("got %v, want StorageFull", err)
	}

	leave(1 << 20)
	require.NoError(t, commitRandom(s, "third"))
	leave(0)
	require.NoError(t, s.Close())

	reopened := require.Value(Open(copyStore(t, s.dir), flipOptions))(t)
	defer reopened.Close()
	require.NoError(t, reopened.View(func(r kv.Reader) error {
		for key, want := range map[string]bool{"first": true, "second": false, "third": true} {
			if _, found, err := r.Get([]byte(key)); found != want || err != nil {
				t.Errorf("%s: got found %v and error %v, want found %v", key, found, err, want)
			}
		}
		return nil
	}))
}

func TestCompactionWaitsForSpace(t *testing.T) {
	for _, then := range []string{"space is freed", "the store is closed"} {
		t.Run(then, func(t *testing.T) {
			s, leave := openOnSmallDisk(t)
			tables := s.db.Load().Opts().NumLevelZeroTables
			for i := range tables {
				if i == tables-1 {
					leave(1500 << 10) // enough for a log and a table, but not for the compaction of all tables
				}
				require.NoError(t, commitRandom(s, fmt.Sprint(i)))
				flushMemtable(t, s)
			}
			require.Until(t, "the compaction waits", func() bool { return s.held.Load() != nil })
			if err := s.Shrink(); !fault.Is(err, fault.StorageFull) {
				t.Errorf("Shrink: got %v, want StorageFull", err)
			}

			if then == "space is freed" {
				leave(8 << 20)
				require.Until(t, "level 0 is compacted", func() bool { return s.db.Load().Levels()[0].NumTables == 0 })
			}
			require.NoError(t, s.Close())
		})
	}
}
