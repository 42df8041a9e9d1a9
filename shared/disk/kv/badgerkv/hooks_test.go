package badgerkv

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// These tests fail when a new version of Badger no longer reaches one of this package's hooks.

func TestRotationReplacesTheMemtable(t *testing.T) {
	s := openForFlush(t, t.TempDir())
	commitKey(t, s, "key")
	committed := s.db.Load().MaxVersion()
	logs := require.Value(filesWithSuffix(s.dir, memSuffix))(t)

	log, version, err := s.rotateMemtable()
	require.NoError(t, err)
	if !slices.Equal(logs, []string{log}) || version != committed+1 {
		t.Errorf("got the log %s at version %d, want %s at %d", log, version, logs, committed+1)
	}

	next := slices.Max(require.Value(filesWithSuffix(s.dir, memSuffix))(t))
	commitKey(t, s, "later")
	if last := slices.Max(require.Value(filesWithSuffix(s.dir, memSuffix))(t)); next == log || last != next {
		t.Errorf("got the logs %s, %s and %s, want exactly one new log", log, next, last)
	}
}

func TestBadgerCallsTheManifestHookBeforeItDeletesALog(t *testing.T) {
	dir := t.TempDir()
	var logs atomic.Int64
	require.NoError(t, hookTableSync())
	original := syncManifest
	t.Cleanup(func() { syncManifest = original })
	syncManifest = func(manifest *os.File) error {
		if _, err := os.Stat(dir + "/00001.mem"); err == nil {
			logs.Add(1)
		}
		return original(manifest)
	}

	s := openForFlush(t, dir)
	commitKey(t, s, "key")
	flushMemtable(t, s)
	if logs.Load() == 0 {
		t.Error("got no call of syncFunc while the flushed log existed, want one")
	}
}

// openWithCorruptTable returns a store whose table was corrupted after it was written: in a value, so
// that the checksum fails, or at its start, so that decompression does.
func openWithCorruptTable(t *testing.T, inValue bool) *Store {
	s := openForFlush(t, t.TempDir())
	value := make([]byte, 3000)
	var b kv.Batch
	for _, key := range []string{"d", "c", "b", "a"} {
		rand.Read(value)
		b.Set([]byte(key), bytes.Clone(value))
	}
	require.NoError(t, s.Commit(&b))
	flushMemtable(t, s)

	path := require.Value(filesWithSuffix(s.dir, ".sst"))(t)[0]
	at := 2 // after the length of the first block
	if inValue {
		at = 1000
	}
	f := require.Value(os.OpenFile(path, os.O_WRONLY, 0))(t)
	defer f.Close()
	require.Value(f.WriteAt(bytes.Repeat([]byte{0xff}, 8), int64(at)))(t)
	return s
}

func TestDroppedReadErrorsAreRecorded(t *testing.T) {
	for name, inValue := range map[string]bool{"checksum": true, "decompression": false} {
		s := openWithCorruptTable(t, inValue)
		before := failedReads.count.Load()
		err := s.db.Load().View(func(txn *badger.Txn) error {
			_, err := txn.Get([]byte("a"))
			return err
		})
		if !failedReads.failedSince(before) {
			t.Errorf("%s: Badger returned %v, want a recorded failure of this goroutine", name, err)
		}
	}
}

// Badger's reader drops this error without a trace.
func TestVerifyFindsACorruptChecksumLength(t *testing.T) {
	s := openForFlush(t, t.TempDir())
	commitKey(t, s, "key")
	flushMemtable(t, s)

	path := require.Value(filesWithSuffix(s.dir, ".sst"))(t)[0]
	data := require.Value(os.ReadFile(path))(t)
	end := len(data)
	for range 2 { // the index's checksum and the index are each followed by their length
		end -= 4 + int(binary.BigEndian.Uint32(data[end-4:]))
	}
	f := require.Value(os.OpenFile(path, os.O_WRONLY, 0))(t)
	defer f.Close()
	require.Value(f.WriteAt([]byte{0xff}, int64(end-1)))(t)

	err := s.Verify(t.Context(), func(context.Context, time.Duration) error { return nil })
	if !fault.Is(err, fault.Corrupt) {
		t.Errorf("got %v, want a corruption error", err)
	}
}

func TestCompactionOfACorruptTableRecordsTheLoss(t *testing.T) {
	s := openWithCorruptTable(t, true)
	for range s.db.Load().Opts().NumLevelZeroTables - 1 { // then Badger compacts; nothing else reads
		commitKey(t, s, "z")
		require.Value(s.StartFlush())(t)
	}
	require.Until(t, "the compaction reports the corrupt block", func() bool { return len(s.Damage()) > 0 })
}
