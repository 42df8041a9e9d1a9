package badgerkv_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// rows is the number of distinct keys.
const rows = 2000

// fill writes, overwrites and deletes enough rows for several tables, and applies the same changes
// to the given model map.
func fill(t *testing.T, s kv.Store, rnd *rand.Rand, model map[string]string, rounds int) {
	t.Helper()
	var b kv.Batch
	for range rounds {
		b.Reset()
		for range 200 {
			key := fmt.Sprintf("%04d", rnd.IntN(rows))
			if rnd.IntN(4) == 0 {
				b.Delete([]byte(key))
				delete(model, key)
				continue
			}
			value := make([]byte, 300+rnd.IntN(600))
			for i := 0; i < len(value)-8; i += 16 {
				binary.LittleEndian.PutUint64(value[i:], rnd.Uint64())
			}
			b.Set([]byte(key), value)
			model[key] = string(value)
		}

		if err := s.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}
}

// readCounts counts the reads that a store answered correctly, and the reads that it refused.
type readCounts struct{ right, refused int }

// checkAgainstModel compares a store with the model. The store may refuse a read, but must never
// answer it wrongly.
func checkAgainstModel(t *testing.T, s kv.Store, model map[string]string) (all readCounts) {
	t.Helper()
	for i := range rows {
		key := fmt.Sprintf("%04d", i)
		want, there := model[key]
		var got string
		var found bool
		err := s.View(func(r kv.Reader) error {
			v, ok, err := r.Get([]byte(key))
			got, found = string(v), ok
			return err
		})

		switch {
		case err != nil:
			all.refused++
		case found != there || got != want:
			t.Errorf("%s: found %v, is there %v, %d bytes instead of %d", key, found, there, len(got), len(want))
		default:
			all.right++
		}

		if t.Failed() {
			return all
		}
	}

	keys := slices.Sorted(maps.Keys(model))
	for _, prefix := range []string{"", "0", "01", "077", "19"} {
		want := slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return !bytes.HasPrefix([]byte(k), []byte(prefix)) })
		for _, reverse := range []bool{false, true} {
			got, err := list(s, prefix, reverse)
			if reverse {
				slices.Reverse(got)
			}
			if err == nil && !slices.Equal(got, want) {
				t.Errorf("under %q (reverse %v): %d keys, not %d", prefix, reverse, len(got), len(want))
			}
		}
	}
	return all
}

func list(s kv.Store, prefix string, reverse bool) (keys []string, err error) {
	err = s.View(func(r kv.Reader) error {
		it := r.Iterate([]byte(prefix))
		if reverse {
			it.Close()
			it = r.IterateReverse([]byte(prefix))
		}
		defer it.Close()
		for it.Next() {
			keys = append(keys, string(it.Key()))
		}
		return it.Err()
	})
	return keys, err
}

// corruptFile changes up to 64 bytes of a file, truncates it, or removes it.
func corruptFile(t *testing.T, path string, rnd *rand.Rand) (how string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil || len(data) == 0 {
		return "empty"
	}

	at := rnd.IntN(len(data))
	switch rnd.IntN(6) {
	case 0:
		err = os.Remove(path)
		how = "removed"
	case 1, 2:
		err = os.Truncate(path, int64(at))
		how = fmt.Sprintf("cut off at %d of %d", at, len(data))
	default:
		how = corruptBytes(t, path, rnd, false)
	}

	if err != nil {
		t.Fatal(err)
	}
	return how
}

// corruptBytes changes up to 64 bytes of a file. If the flag `seen` is set, the change avoids the
// places where an open store cannot detect corruption: a table's index, and the length fields after
// each block.
func corruptBytes(t *testing.T, path string, rnd *rand.Rand, seen bool) (how string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil || len(data) == 0 {
		return "empty"
	}
	if seen && len(bytes.Trim(data[:len(data)*3/4], "\x00")) == 0 {
		return "not written yet" // Badger allocates a table file before it fills it
	}

	at := rnd.IntN(len(data))
	for seen && bytes.Contains(data[max(0, at-8):min(len(data), at+72)], []byte{0, 0, 0}) {
		at = rnd.IntN(len(data) * 3 / 4)
	}

	noise := make([]byte, min(1+rnd.IntN(64), len(data)-at))
	for i := range noise {
		noise[i] = data[at+i] ^ byte(1+rnd.IntN(255))
	}
	overwrite(t, path, noise, int64(at))
	return fmt.Sprintf("%s: %d bytes changed at %d of %d", filepath.Base(path), len(noise), at, len(data))
}

// TestCorruptionIsNeverReportedAsNotFound corrupts a random file of a closed store. After reopening, the store
// must give no wrong answer.
func TestCorruptionIsNeverReportedAsNotFound(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	whole := t.TempDir()
	s, err := badgerkv.Open(whole, small)
	if err != nil {
		t.Fatal(err)
	}

	model := make(map[string]string)
	fill(t, s, rnd, model, 80)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	entries, err := os.ReadDir(whole)
	if err != nil {
		t.Fatal(err)
	}

	for i := range 2 * len(entries) {
		name := entries[i%len(entries)].Name()
		t.Run(fmt.Sprintf("%s %d", name, i/len(entries)), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, uint64(i)))
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(whole)); err != nil {
				t.Fatal(err)
			}

			t.Log(corruptFile(t, filepath.Join(dir, name), rnd))
			s, err := badgerkv.Open(dir, small)
			if err != nil {
				t.Fatalf("it does not open: %v", err)
			}
			defer s.Close()

			all := checkAgainstModel(t, s, model)
			t.Logf("%d answers, %d refused, %v", all.right, all.refused, s.Damage())
			if filepath.Ext(name) != ".sst" && all.refused > 0 {
				t.Errorf("%d answers were refused, of a store that lost no table", all.refused)
			}
			if len(s.Damage()) == 0 && all.refused > 0 {
				t.Error("what is refused is not told")
			}

			for _, d := range s.Damage() {
				if err := s.Mended(d); err != nil {
					t.Fatal(err)
				}
			}

			if _, err := list(s, "", false); err != nil {
				t.Errorf("after all is declared whole: %v", err)
			}
		})
	}
}

// TestDamageWhileOpen repeatedly corrupts a table while the store is in use and compacting. Only a
// few keys may become unreadable, and these keys must be readable again once they are rewritten.
func TestDamageWhileOpen(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	model := make(map[string]string)
	s := openFlushed(t, dir, small, func(s *badgerkv.Store) { fill(t, s, rnd, model, 100) })

	for range 3 {
		tables, err := glob.In(dir, "*.sst")
		if err != nil || len(tables) == 0 {
			t.Fatal(tables, err)
		}

		t.Log(corruptBytes(t, tables[rnd.IntN(len(tables))], rnd, true))
		fill(t, s, rnd, model, 40)
		all := checkAgainstModel(t, s, model)
		t.Logf("%d answers, %d refused, %v", all.right, all.refused, s.Damage())
		rewriteLost(t, s, model)
		checkAgainstModel(t, s, model)
		if t.Failed() {
			return
		}
	}
}

// TestUsedByAnOlderRelease opens a store after it was used by an older release, which does not
// update tables.json.
func TestUsedByAnOlderRelease(t *testing.T) {
	rnd := rand.New(rand.NewPCG(4, 2))
	dir := t.TempDir()
	list := filepath.Join(dir, "tables.json")
	model := make(map[string]string)
	var before []byte

	for range 3 {
		s, err := badgerkv.Open(dir, small)
		if err != nil {
			t.Fatal(err)
		}

		fill(t, s, rnd, model, 40)
		if all := checkAgainstModel(t, s, model); all.refused > 0 {
			t.Errorf("%d answers are refused: %v", all.refused, s.Damage())
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if before != nil {
			if err := os.WriteFile(list, before, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		if before, err = os.ReadFile(list); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDamagedLogs corrupts the memtable logs that a killed process leaves behind. A read of a
// committed key must succeed or fail, but never report the key as absent.
func TestDamagedLogs(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	from := t.TempDir()
	s := open(t, from, small)
	model := make(map[string]string)
	fill(t, s, rnd, model, 20)
	killed := t.TempDir()
	if err := os.CopyFS(killed, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}

	logs, err := glob.In(killed, "*.mem")
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}

	data, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}

	length := len(bytes.TrimRight(data, "\x00"))
	const entryHeader = 5
	commit := int64(bytes.LastIndex(data, []byte("!badger!txn")) - entryHeader) // the last entry
	for name, spoil := range map[string]func(path string) error{
		"whole": func(string) error { return nil },
		"torn end": func(path string) error {
			overwrite(t, path, []byte("half an entry"), int64(length))
			return nil
		},
		"changed": func(path string) error {
			overwrite(t, path, []byte("damaged!"), int64(20+rnd.IntN(length*3/4)))
			return nil
		},
		"header":                  func(path string) error { overwrite(t, path, []byte("damaged!"), 0); return nil },
		"cut off in an entry":     func(path string) error { return os.Truncate(path, commit-1) },
		"cut off between entries": func(path string) error { return os.Truncate(path, commit) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(killed)); err != nil {
				t.Fatal(err)
			}
			if err := spoil(filepath.Join(dir, filepath.Base(logs[0]))); err != nil {
				t.Fatal(err)
			}
			all := checkAgainstModel(t, open(t, dir, small), model)
			if harmless := name != "changed" && !strings.HasPrefix(name, "cut off"); harmless != (all.refused == 0) {
				t.Errorf("%d answers, %d refused", all.right, all.refused)
			}
		})
	}
}

// TestBitRotIsDetected corrupts a table without changing its modification time, as bit rot does. Open
// does not detect such corruption, but the first read of the corrupt block must detect it.
func TestBitRotIsDetected(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	s, err := badgerkv.Open(dir, small)
	if err != nil {
		t.Fatal(err)
	}

	model := make(map[string]string)
	fill(t, s, rnd, model, 40)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	tables, err := glob.In(dir, "*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}

	for _, path := range tables {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Log(corruptBytes(t, path, rnd, true))
		if err := os.Chtimes(path, time.Time{}, info.ModTime()); err != nil {
			t.Fatal(err)
		}
	}

	s = open(t, dir, small)
	require.Until(t, "the corruption is detected", func() bool {
		if len(s.Damage()) > 0 {
			return true
		}
		checkAgainstModel(t, s, model)
		if t.Failed() {
			t.FailNow()
		}
		return false
	}, require.Attempts(1000, 10*time.Millisecond))

	rewriteLost(t, s, model)
	if all := checkAgainstModel(t, s, model); all.refused > 0 {
		t.Errorf("%d answers are refused of a store that is mended", all.refused)
	}
}

// TestPagesThatCannotBeRead truncates a table under an open store, so that its mapped pages fault
// as on a failing disk. Reads must fail without crashing the process.
func TestPagesThatCannotBeRead(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: Windows does not truncate a mapped file")
	}

	rnd := rand.New(rand.NewPCG(1, 2))
	dir := t.TempDir()
	model := make(map[string]string)
	s := openFlushed(t, dir, small, func(s *badgerkv.Store) { fill(t, s, rnd, model, 40) })
	tables, err := glob.In(dir, "*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	if err := os.Truncate(tables[0], 100<<10); err != nil {
		t.Fatal(err)
	}

	require.Until(t, "the corruption is detected", func() bool {
		if len(s.Damage()) > 0 {
			return true
		}
		checkAgainstModel(t, s, model)
		if t.Failed() {
			t.FailNow()
		}
		return false
	}, require.Attempts(1000, 10*time.Millisecond))

	rewriteLost(t, s, model)
	if all := checkAgainstModel(t, s, model); all.refused > 0 {
		t.Errorf("%d answers are refused of a store that is mended", all.refused)
	}
}

// awaitStableDamage waits until the store has finished scanning for corruption, and returns the
// damaged key ranges.
func awaitStableDamage(t *testing.T, s *badgerkv.Store) []badgerkv.Damage {
	t.Helper()
	require.Eventually(t, "the store is available", func() error {
		_, err := list(s, "", false)
		return require.That(!fault.Is(err, fault.Unavailable), "got %v", err)
	}, require.Attempts(1000, 10*time.Millisecond))
	return s.Damage()
}

// rewriteLost writes all lost keys again, as recovery from other nodes would.
func rewriteLost(t *testing.T, s *badgerkv.Store, model map[string]string) {
	t.Helper()
	for left := awaitStableDamage(t, s); len(left) > 0; left = awaitStableDamage(t, s) {
		d := left[0]
		var b kv.Batch
		for i := range rows {
			key := fmt.Appendf(nil, "%04d", i)
			if bytes.Compare(key, d.From) < 0 || d.To != nil && bytes.Compare(key, d.To) > 0 {
				continue
			}
			if value, ok := model[string(key)]; ok {
				b.Set(key, []byte(value))
			} else {
				b.Delete(key)
			}
			if b.Bytes() > s.MaxBatchBytes()/2 {
				commit(t, s, &b)
			}
		}

		commit(t, s, &b)
		// Mended reads the damaged range, which listings skip. It returns Unavailable if it finds more
		// corruption there, and the range then stays damaged.
		if err := s.Mended(d); err != nil && !fault.Is(err, fault.Unavailable) {
			t.Fatal(err)
		}
	}
}

func commit(t *testing.T, s kv.Store, b *kv.Batch) {
	t.Helper()
	if err := s.Commit(b); err != nil {
		t.Fatal(err)
	}
	b.Reset()
}
