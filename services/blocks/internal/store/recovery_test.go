package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestReindexFindsTheWholeCopy checks that an index repair picks the intact copy of a block. A
// block that was deleted on a full disk and later written again has two records, and hole punching
// has erased the data of the first record.
func TestReindexFindsTheWholeCopy(t *testing.T) {
	w := newWorld(t, shortOfRoom, func(o *storage.Options) { o.Segments.SegmentBytes = 12_000_000 })
	contents := make(map[object.Hash][]byte)
	for i := range 30 {
		o, plain := blocktest.Owner(), blocktest.Random(500_000)
		h := w.put(t, o, plain)
		if i%3 == 0 {
			contents[h] = plain
			w.kill(o)
			w.hint(t, o)
		}
	}

	w.pass(2 * grace)
	w.collect(t)
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}

	for _, plain := range contents {
		w.put(t, blocktest.Owner(), plain)
	}
	err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
		for h := range contents {
			tx.Delete(append([]byte{'b'}, h[:]...))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	lost := rebuild.Lost{Key: func([]byte) bool { return true }, Replicated: func(blockapi.Leaf) bool { return false }}
	w.reindex(t, lost)
	for h := range contents {
		if !w.has(t, h) {
			t.Error("a block is lost")
		}
	}
}

// reindex runs a full repair of the index.
func (w *world) reindex(t *testing.T, lost rebuild.Lost) {
	t.Helper()
	rest := func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	if err := errors.Join(w.Rebuilder.Search(t.Context(), lost, rest), w.Rebuilder.Reindex(t.Context(), lost, rest)); err != nil {
		t.Fatal(err)
	}
}

// corruptAndForget corrupts a block in its segment, and deletes its index entry.
func (w *world) corruptAndForget(t *testing.T, h object.Hash) {
	t.Helper()
	known, found, err := w.storage.Find(h)
	if err != nil || !found {
		t.Fatal(found, err)
	}

	f, err := os.OpenFile(filepath.Join(volume.SegmentsOf(w.dir), fmt.Sprintf("%016x.seg", known.Segment)), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}

	_, err = f.WriteAt([]byte("harmed"), known.Offset)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	w.forget(t, append([]byte{'b'}, h[:]...))
}

// forget deletes a key from the index.
func (w *world) forget(t *testing.T, key []byte) {
	t.Helper()
	err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error { tx.Delete(key); return nil })
	if err != nil {
		t.Fatal(err)
	}
}

// TestADamagedIndexCostsOneDamagedBlock checks that the last segment is not truncated if the index
// has lost that segment's length. A corrupt block in the segment is reported as corrupt, and all
// other blocks stay readable.
func TestADamagedIndexCostsOneDamagedBlock(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Damaged = func() bool { return true } })
	hashes := w.contents(t, 40)
	w.corruptAndForget(t, hashes[3])
	w.forget(t, []byte{'s', 0, 0, 0, 0, 0, 0, 0, 1})
	w.restart(t)
	lost := rebuild.Lost{Key: func([]byte) bool { return true }, Replicated: func(blockapi.Leaf) bool { return false }}
	w.reindex(t, lost)
	hashes = append(hashes, w.contents(t, 3)...)
	for i, h := range hashes {
		if _, err := w.Get(t.Context(), h); (err != nil) != (i == 3) || i == 3 && !fault.Is(err, fault.Corrupt) {
			t.Errorf("block %d: %v", i, err)
		}
	}
}

// TestIndexWithoutDigestsOpens checks that an index rebuilds its hash-range digests on
// opening if the entry that marks them as valid is lost. The rebuild must work with any number of
// stale digests.
func TestIndexWithoutDigestsOpens(t *testing.T) {
	w := newWorld(t)
	h := w.put(t, blocktest.Owner(), blocktest.Random(1000))
	before, err := w.Peer.Digests(t.Context(), 0, blockapi.PartitionSpan(0, 0), blockapi.Digest{})
	if err != nil {
		t.Fatal(err)
	}

	for leaf := range 40_000 { // stale digests of hash ranges without blocks
		if leaf%1000 == 0 {
			err = w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
				for i := range 1000 {
					tx.Set([]byte{'d', byte((leaf + i) >> 8), byte(leaf + i)}, append([]byte{1}, make([]byte, 40)...))
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}

	w.forget(t, []byte("mdigests"))
	w.restart(t)
	after, err := w.Peer.Digests(t.Context(), 0, blockapi.PartitionSpan(0, 0), blockapi.Digest{})
	if err != nil || !after.All.Same(before.All) || len(after.Leaves) != 1 || !w.has(t, h) {
		t.Errorf("%+v in %d leaves, not %+v, %v", after.All, len(after.Leaves), before.All, err)
	}
}
