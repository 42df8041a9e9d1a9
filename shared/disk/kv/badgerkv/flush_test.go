package badgerkv

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
)

func openForFlush(t *testing.T, dir string) *Store {
	t.Helper()
	s := require.Value(Open(dir, Options{MemTableBytes: 4 << 20, ReserveBytes: 1, NoSync: true}))(t)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func commitKey(t *testing.T, s *Store, key string) {
	t.Helper()
	var b kv.Batch
	b.Set([]byte(key), []byte("value"))
	require.NoError(t, s.Commit(&b))
}

func flushMemtable(t *testing.T, s *Store) {
	t.Helper()
	check := require.Value(s.StartFlush())(t)
	require.Until(t, "the memtable is in a table", func() bool { return check() == nil })
}

func TestFlushMakesMemtableLogsUnnecessary(t *testing.T) {
	s := openForFlush(t, t.TempDir())
	commitKey(t, s, "key")

	crashed := t.TempDir()
	require.NoError(t, s.View(func(r kv.Reader) error {
		it := r.Iterate(nil) // pins the old log, which must not hold up the flush
		defer it.Close()
		flushMemtable(t, s)
		return os.CopyFS(crashed, os.DirFS(s.dir))
	}))
	for _, log := range require.Value(filesWithSuffix(crashed, memSuffix))(t) {
		require.NoError(t, os.Remove(log))
	}

	require.NoError(t, openForFlush(t, crashed).View(func(r kv.Reader) error {
		value, _, err := r.Get([]byte("key"))
		return require.That(string(value) == "value", "without the logs: got %q, %v, want the committed value", value, err)
	}))
}

func TestMemtableLogsHaveNoReadAhead(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}

	s := openForFlush(t, t.TempDir())
	for range 2 {
		commitKey(t, s, "key")
		log := slices.Max(require.Value(filesWithSuffix(s.dir, memSuffix))(t))
		_, mapping, _ := strings.Cut(string(require.Value(os.ReadFile("/proc/self/smaps"))(t)), log)
		_, flags, _ := strings.Cut(mapping, "VmFlags:")
		flags, _, _ = strings.Cut(flags, "\n")
		if !slices.Contains(strings.Fields(flags), "rr") {
			t.Errorf("flags of the mapping of %s: got %q, want rr (random reads)", log, flags)
		}
		flushMemtable(t, s)
	}
}

func TestIterateChangedReadsNoOldTables(t *testing.T) {
	s := openForFlush(t, t.TempDir())
	commitKey(t, s, "a")
	commitKey(t, s, "b")
	flushMemtable(t, s)
	commitKey(t, s, "c")
	commitKey(t, s, "a")

	cache := s.db.Load().BlockCacheMetrics()
	before := cache.Hits() + cache.Misses()
	var got []string
	require.NoError(t, s.View(func(r kv.Reader) error {
		changes, ok := r.(kv.ChangeReader)
		require.NoError(t, require.That(ok, "got a %T, want a kv.ChangeReader", r))
		it, _ := changes.IterateChanged(nil, 2)
		defer it.Close()
		for it.Next() {
			got = append(got, string(it.Key()))
		}
		return it.Err()
	}))

	if blocks := cache.Hits() + cache.Misses() - before; blocks != 0 || !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("got the keys %q from %d table blocks, want a and c from none", got, blocks)
	}
}
