package badgerkv

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4/fb"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

var flipOptions = Options{MemTableBytes: 4 << 20, CacheBytes: 1 << 20, ReserveBytes: 1, NoSync: true}

// flipKeys is the number of keys in a layered store.
const flipKeys = 60

func flipKey(i int) string { return fmt.Sprintf("key%04d", i) }

// layeredStore writes a closed store with two tables, and returns its content. The newer table
// overwrites, deletes and adds keys, so that a read that skips it gives each kind of wrong result.
// The values are incompressible, so Snappy stores each block literally.
func layeredStore(t *testing.T) (dir string, want map[string]string) {
	dir, want = t.TempDir(), make(map[string]string)
	s := require.Value(Open(dir, flipOptions))(t)
	random := rand.NewChaCha8([32]byte{})
	for _, newer := range []bool{false, true} {
		var b kv.Batch
		for i := range flipKeys {
			value := make([]byte, 500)
			require.Value(random.Read(value))(t)
			switch {
			case newer && i%3 == 0:
				b.Delete([]byte(flipKey(i)))
				delete(want, flipKey(i))
			case newer || i%3 != 1:
				b.Set([]byte(flipKey(i)), value)
				want[flipKey(i)] = string(value)
			}
		}
		require.NoError(t, s.Commit(&b))
		flushMemtable(t, s)
	}
	require.NoError(t, s.Close())
	return dir, want
}

func readIndex(t *testing.T, path string) *fb.TableIndex {
	data := require.Value(os.ReadFile(path))(t)
	end := len(data) - 8 - int(binary.BigEndian.Uint32(data[len(data)-4:]))
	return fb.GetRootAsTableIndex(data[end-int(binary.BigEndian.Uint32(data[end:])):end], 0)
}

// blockEnds returns the end offset of each block of a table.
func blockEnds(t *testing.T, path string) (ends []int) {
	index := readIndex(t, path)
	for i := range index.OffsetsLength() {
		var at fb.BlockOffset
		index.Offsets(&at, i)
		ends = append(ends, int(at.Offset()+at.Len()))
	}
	return ends
}

// rot inverts bits of one byte, and keeps the file's modification time.
func rot(t *testing.T, path string, at int, bits byte) {
	info := require.Value(os.Stat(path))(t)
	f := require.Value(os.OpenFile(path, os.O_RDWR, 0))(t)
	var b [1]byte
	require.Value(f.ReadAt(b[:], int64(at)))(t)
	require.Value(f.WriteAt([]byte{b[0] ^ bits}, int64(at)))(t)
	require.NoError(t, f.Close())
	require.NoError(t, os.Chtimes(path, time.Time{}, info.ModTime()))
}

// copyStore copies a closed store with its modification times, so that Open trusts its tables.
func copyStore(t *testing.T, from string) string {
	to := t.TempDir()
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
	for _, entry := range require.Value(os.ReadDir(from))(t) {
		require.NoError(t, os.Chtimes(filepath.Join(to, entry.Name()), time.Time{}, require.Value(entry.Info())(t).ModTime()))
	}
	return to
}

func newerTable(t *testing.T, dir string) string {
	return require.Value(filesWithSuffix(dir, ".sst"))(t)[1]
}

// A readAll reads a whole store in one way, and reports each result before it may see an error.
type readAll func(r kv.Reader, report func(key string, value []byte)) error

func scanWith(open func(kv.Reader) kv.Iterator) readAll {
	return func(r kv.Reader, report func(string, []byte)) error {
		it := open(r)
		defer it.Close()
		for it.Next() {
			value, err := it.Value()
			if err != nil {
				return err
			}
			report(string(it.Key()), value)
		}
		return it.Err()
	}
}

var readKinds = map[string]readAll{
	"scan":         scanWith(func(r kv.Reader) kv.Iterator { return r.Iterate([]byte("key")) }),
	"reverse scan": scanWith(func(r kv.Reader) kv.Iterator { return r.IterateReverse([]byte("key")) }),
	"get": func(r kv.Reader, report func(string, []byte)) error {
		for i := range flipKeys {
			value, found, err := r.Get([]byte(flipKey(i)))
			if err != nil {
				return err
			}
			if found {
				report(flipKey(i), value)
			}
		}
		return nil
	},
	"seek": func(r kv.Reader, report func(string, []byte)) error {
		it := r.Iterate(nil)
		defer it.Close()
		for i := 0; i < flipKeys && it.Err() == nil; i++ {
			if it.Seek([]byte(flipKey(i))) && string(it.Key()) == flipKey(i) {
				value, err := it.Value()
				if err != nil {
					return err
				}
				report(flipKey(i), value)
			}
		}
		return it.Err()
	},
}

// requireRightOrError fails if the read reports a wrong value, or misses a key without an error.
func requireRightOrError(t *testing.T, s *Store, read readAll, want map[string]string) (err error) {
	t.Helper()
	got := make(map[string]string)
	err = s.View(func(r kv.Reader) error {
		return read(r, func(key string, value []byte) {
			got[key] = string(value)
			if want[key] != string(value) {
				t.Errorf("%s has an outdated or deleted value", key)
			}
		})
	})
	if err == nil && !maps.Equal(got, want) {
		t.Errorf("got %d keys and no error, want %d keys", len(got), len(want))
	}
	return err
}

// TestFlippedBitInATableGivesNoWrongRead flips bits at each kind of position in a block. Each case has
// a fresh store, because the first failed read starts the repair.
func TestFlippedBitInATableGivesNoWrongRead(t *testing.T) {
	intact, want := layeredStore(t)
	ends := blockEnds(t, newerTable(t, intact))
	positions := map[string]int{
		"checksum length, high byte": ends[2] - 4, "checksum length, low byte": ends[2] - 1, "checksum": ends[2] - 6,
		"first block's checksum length": ends[0] - 3, "value": ends[2] - 300, "decompressed length": ends[1],
	}
	bits := []byte{1}
	if os.Getenv("HANGAR_LONG") != "" {
		bits = []byte{1, 2, 4, 8, 16, 32, 64, 128}
		for i := range 24 {
			positions[fmt.Sprintf("%d bytes before the end", i+1)] = ends[2] - 1 - i
		}
	}

	for position, at := range positions {
		for kind, read := range readKinds {
			for _, bit := range bits {
				t.Run(fmt.Sprintf("%s/%s/%d", position, kind, bit), func(t *testing.T) {
					dir := copyStore(t, intact)
					s := require.Value(Open(dir, flipOptions))(t)
					defer s.Close()
					rot(t, newerTable(t, dir), at, bit)
					if requireRightOrError(t, s, read, want) != nil {
						require.Until(t, "the loss is recorded", func() bool { return len(s.Damage()) > 0 })
					}
				})
			}
		}
	}
}

// TestIndexThatRotsInUseGivesNoWrongRead flips bits in all bytes of an index, just after a read has verified it.
func TestIndexThatRotsInUseGivesNoWrongRead(t *testing.T) {
	dir, want := layeredStore(t)
	s := require.Value(Open(dir, flipOptions))(t)
	s.stop <- struct{}{} // the monitor would replace the table after the first failed read
	defer s.Close()

	path := newerTable(t, dir)
	start, size := slices.Max(blockEnds(t, path)), len(readIndex(t, path).Table().Bytes)
	bits := []byte{1, 32}
	if os.Getenv("HANGAR_LONG") != "" {
		bits = []byte{1, 2, 4, 8, 16, 32, 64, 128}
	}

	failures := 0
	for at := range size {
		for _, bit := range bits {
			require.NoError(t, requireRightOrError(t, s, readKinds["scan"], want))
			rot(t, path, start+at, bit)
			for kind, read := range readKinds {
				if hidesAllBlocks(readIndex(t, path)) {
					break
				}
				if requireRightOrError(t, s, read, want) != nil {
					failures++
				}
				if t.Failed() {
					t.Fatalf("%s was misled by bit %d of byte %d of the index", kind, bit, at)
				}
			}
			rot(t, path, start+at, bit)
		}
	}
	if failures == 0 {
		t.Error("no flipped bit made a read fail")
	}
}

// hidesAllBlocks reports whether an index has lost its list of blocks, which makes Badger end the process.
func hidesAllBlocks(index *fb.TableIndex) (hidden bool) {
	err := badgerfile.Guarded(func() error {
		hidden = !index.Offsets(new(fb.BlockOffset), 0)
		return nil
	})
	return err == nil && hidden
}

// requireOnlyDamageIsLost reads each key on its own, and expects errors for at most `limit` keys.
func requireOnlyDamageIsLost(t *testing.T, s *Store, want map[string]string, limit int) {
	t.Helper()
	refused := 0
	for key, value := range want {
		err := s.View(func(r kv.Reader) error {
			got, _, err := r.Get([]byte(key))
			if err == nil && string(got) != value {
				t.Errorf("%s: got %d wrong bytes and no error", key, len(got))
			}
			return err
		})
		if err != nil {
			refused++
		}
	}
	if refused == 0 || refused > limit {
		t.Errorf("%d of %d keys are refused, want 1 to %d", refused, len(want), limit)
	}
}

// compactLevel0 adds tables that span all keys until Badger compacts, and waits until the table at
// path is gone.
func compactLevel0(t *testing.T, s *Store, path string) {
	for range s.db.Load().Opts().NumLevelZeroTables {
		commitKey(t, s, "z")
		require.Value(s.StartFlush())(t)
	}
	require.Until(t, "the table is compacted", func() bool {
		_, err := os.Stat(path)
		return err != nil
	})
}

func TestCompactionKeepsTheKeysBehindACorruptChecksumLength(t *testing.T) {
	dir, want := layeredStore(t)
	path := newerTable(t, dir)
	ends := blockEnds(t, path)
	rot(t, path, ends[1]-4, 1)

	s := require.Value(Open(dir, flipOptions))(t)
	compactLevel0(t, s, path)
	require.NoError(t, s.Close())

	s = require.Value(Open(dir, flipOptions))(t)
	defer s.Close()
	requireOnlyDamageIsLost(t, s, want, 10)
}

// A process that exits after a failed read may close the store before it has scanned its tables.
func TestOpenAfterAFailedReadFindsTheCorruption(t *testing.T) {
	dir, _ := layeredStore(t)
	path := newerTable(t, dir)
	ends := blockEnds(t, path)
	rot(t, path, ends[1]-300, 1)

	s := require.Value(Open(dir, flipOptions))(t)
	s.suspect.Store(true) // as after a failed read, but without waking the monitor
	require.NoError(t, s.Close())

	s = require.Value(Open(dir, flipOptions))(t)
	defer s.Close()
	if len(s.Damage()) == 0 {
		t.Error("got no damage, want the corrupt block")
	}
}

func TestPlanNamesTheInputsOfACompaction(t *testing.T) {
	dir, _ := layeredStore(t)
	s := require.Value(Open(copyStore(t, dir), flipOptions))(t)
	defer s.Close()
	tables := require.Value(s.tables())(t)

	// The ranges of a plan have all versions of their keys.
	plan := parsePlan(fmt.Sprintf("{compactorId:1 t:{baseLevel:6 targetSz:[0] fileSz:[0]} p:{level:0 score:1} thisLevel:%s top:[0xc0] thisRange:{left:%v right:%v inf:false size:0} nextRange:{left:[] right:[]}}",
		levelAddress(s.db.Load(), 0), tables[1].Left, tables[1].Right))
	if got := len(plan.inputs(tables)); plan.compactor != 1 || plan.nextLevel != 6 || got != len(tables) {
		t.Errorf("got the plan %+v with %d inputs, want compactor 1, level 6 and all tables", plan, got)
	}

	twin := require.Value(Open(copyStore(t, dir), flipOptions))(t)
	defer twin.Close()
	for _, want := range []*Store{s, twin} {
		plan.address = levelAddress(want.db.Load(), 0)
		if plan.owner() != want {
			t.Errorf("the plan of %s was not assigned to that store", want.dir)
		}
	}
}

// A symbolic link to itself cannot be opened by any user, as a closed file cannot by another one.
func TestInaccessibleFileIsNotTakenForCorrupt(t *testing.T) {
	intact, want := layeredStore(t)
	for _, name := range []string{filepath.Base(newerTable(t, intact)), "MANIFEST", damageFile} {
		dir := copyStore(t, intact)
		path := filepath.Join(dir, name)
		require.NoError(t, os.RemoveAll(path))
		if err := os.Symlink(path, path); err != nil {
			t.Skipf("needs symbolic links: %v", err)
		}
		if _, err := Open(dir, flipOptions); err == nil || fault.Is(err, fault.Corrupt) {
			t.Fatalf("%s: got %v, want the error of the system", name, err)
		}

		require.NoError(t, os.Remove(path))
		if data, err := os.ReadFile(filepath.Join(intact, name)); err == nil {
			require.NoError(t, os.WriteFile(path, data, 0o600))
		}
		s := require.Value(Open(dir, flipOptions))(t)
		require.NoError(t, requireRightOrError(t, s, readKinds["scan"], want))
		require.NoError(t, s.Close())
	}
}
