package store

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// spoil changes a byte, counted from the end, of a record of the index.
func (w *world) spoil(t *testing.T, key []byte, at int) {
	t.Helper()
	err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
		v, found, err := tx.Get(key)
		if err != nil || !found {
			t.Fatalf("key %x: %v, %v", key, found, err)
		}
		v = append([]byte(nil), v...)
		v[len(v)-at]++
		tx.Set(key, v)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestRecount: wrong digests and counts become right, and the last reference
// still takes the block away.
func TestRecount(t *testing.T) {
	w := newWorld(t)
	owners := []blockapi.Owner{blocktest.Owner(), blocktest.Owner()}
	plain := blocktest.Random(1000)
	h := w.put(t, owners[0], plain)
	w.put(t, owners[1], plain)
	leaf := blockapi.LeafOf(h)
	digests := func() blockapi.Digest {
		d, err := w.Peer.Digests(t.Context(), 0, blockapi.PartitionSpan(0, 0), blockapi.Digest{})
		if err != nil {
			t.Fatal(err)
		}
		return d.All
	}
	recount := func(want rebuild.Recounted) {
		t.Helper()
		if got, err := w.Auditor.Recount(t.Context(), leaf, true); err != nil || got != want {
			t.Fatalf("%+v, %v", got, err)
		}
	}
	before := digests()
	if next, found, err := w.Auditor.NextLeaf(0); next != leaf || !found || err != nil {
		t.Fatalf("leaf %x, %v, %v", next, found, err)
	}
	if _, found, err := w.Auditor.NextLeaf(leaf + 1); found || err != nil {
		t.Fatalf("a leaf after the only one, %v", err)
	}
	recount(rebuild.Recounted{})
	w.spoil(t, []byte{'d', h[0], h[1]}, 1)  // its bytes
	w.spoil(t, []byte{'d', h[0], h[1]}, 40) // its sum
	w.spoil(t, append([]byte{'b'}, h[:]...), 1)
	if digests() == before {
		t.Fatal("nothing was spoiled")
	}
	recount(rebuild.Recounted{Digest: true, Blocks: 1})
	recount(rebuild.Recounted{})
	if got := digests(); got != before {
		t.Errorf("%+v, not %+v", got, before)
	}
	for _, o := range owners {
		w.kill(o)
		w.hint(t, o)
	}
	w.pass(2 * grace)
	w.collect(t)
	if w.has(t, h) || digests() != (blockapi.Digest{}) {
		t.Errorf("the dead block is still there: %+v", digests())
	}
}

// TestRecountOfACrowdedLeaf: in a large cluster a leaf has thousands of blocks, and the
// index may have lost the counts of all.
func TestRecountOfACrowdedLeaf(t *testing.T) {
	w := newWorld(t)
	const blocks = 6000
	owner := blocktest.Owner()
	first := w.put(t, owner, blocktest.Random(1000))
	id := index.IDOf(owner)
	for from := 0; from < blocks; from += 500 {
		err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
			for i := range 500 {
				h := object.Hash{first[0], first[1], 2: byte((from + i) >> 8), 3: byte(from + i)}
				if err := index.RestoreLocation(tx, segment.Entry{Location: segment.Location{Segment: 9, Offset: int64(from+i) << 10, StoredBytes: 1}, Hash: h, PlainBytes: 1}); err != nil {
					return err
				}
				tx.Set(slices.Concat([]byte{'r'}, h[:], id[:]), nil)
				tx.Set(slices.Concat([]byte{'l'}, id[:], h[:]), nil)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	was, err := w.Auditor.Recount(t.Context(), blockapi.LeafOf(first), false)
	if err != nil || was.Blocks != blocks || !was.Digest {
		t.Errorf("corrected: %+v, %v", was, err)
	}
	if again, err := w.Auditor.Recount(t.Context(), blockapi.LeafOf(first), false); err != nil || again != (rebuild.Recounted{}) {
		t.Errorf("once more: %+v, %v", again, err)
	}
}

// TestRecountMendsReferencesToNothing: owners of a block that the index has lost go,
// so that nodes can be compared again, and it is queued to be brought back.
func TestRecountMendsReferencesToNothing(t *testing.T) {
	w := newWorld(t)
	owners := []blockapi.Owner{blocktest.Owner(), blocktest.Owner()}
	plain := blocktest.Random(1000)
	h := w.put(t, owners[0], plain)
	w.put(t, owners[1], plain)
	other := w.put(t, owners[0], blocktest.Random(500))
	err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
		tx.Delete(append([]byte{'b'}, h[:]...))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	list := func() (blockapi.Page, error) {
		return w.Peer.List(t.Context(), blockapi.Listing{Span: blockapi.One(h), Bytes: 1000})
	}
	if _, err := list(); !fault.Is(err, fault.Corrupt) {
		t.Fatalf("the index is whole: %v", err)
	}
	if got, err := w.Auditor.Recount(t.Context(), blockapi.LeafOf(h), true); err != nil || got != (rebuild.Recounted{Digest: true, Dropped: 2}) {
		t.Fatalf("%+v, %v", got, err)
	}
	if got, err := w.Auditor.Recount(t.Context(), blockapi.LeafOf(h), true); err != nil || got != (rebuild.Recounted{}) {
		t.Errorf("a second time: %+v, %v", got, err)
	}
	if page, err := list(); err != nil || len(page.Entries) != 0 || w.Resync.Wanted() != 1 {
		t.Errorf("%+v, %v, %d queued", page, err, w.Resync.Wanted())
	}
	d, err := w.Peer.Digests(t.Context(), 0, blockapi.PartitionSpan(0, 0), blockapi.Digest{})
	if err != nil || d.All.Refs != 1 || d.All.Blocks != 1 || !w.has(t, other) {
		t.Errorf("%+v, %v", d.All, err)
	}
	for _, o := range owners { // as the resynchronisation does
		if err := w.Writer.Take(t.Context(), o, blocktest.BlockOf(plain)); err != nil {
			t.Fatal(err)
		}
	}
	for _, leaf := range []blockapi.Leaf{blockapi.LeafOf(h), blockapi.LeafOf(other)} {
		if got, err := w.Auditor.Recount(t.Context(), leaf, true); err != nil || got != (rebuild.Recounted{}) {
			t.Errorf("after it came back: %+v, %v", got, err)
		}
	}
}

// TestRecountMendsLists: an owner whose list lacks a block is still dropped whole.
// References of an unknown owner go only where other nodes know it, and the block
// stays.
func TestRecountMendsLists(t *testing.T) {
	w := newWorld(t)
	dead, lost := blocktest.Owner(), blocktest.Owner()
	first, second := w.put(t, dead, blocktest.Random(1000)), w.put(t, lost, blocktest.Random(1000))
	remove := func(keys ...[]byte) {
		t.Helper()
		err := w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
			for _, k := range keys {
				if _, found, err := tx.Get(k); err != nil || !found {
					t.Errorf("key %x: %v, %v", k, found, err)
				}
				tx.Delete(k)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	recount := func(h object.Hash, others bool, want rebuild.Recounted) {
		t.Helper()
		if got, err := w.Auditor.Recount(t.Context(), blockapi.LeafOf(h), others); err != nil || got != want {
			t.Errorf("%+v, not %+v, %v", got, want, err)
		}
	}
	id := index.IDOf(dead)
	remove(slices.Concat([]byte{'l'}, id[:], first[:]))
	recount(first, false, rebuild.Recounted{Listed: 1})
	recount(first, true, rebuild.Recounted{})
	w.kill(dead)
	w.hint(t, dead)
	w.pass(2 * grace)
	w.collect(t)
	if w.has(t, first) {
		t.Error("the block of the dead owner is still there")
	}

	id = index.IDOf(lost)
	remove(slices.Concat([]byte{'o'}, id[:]))
	recount(second, false, rebuild.Recounted{})
	recount(second, true, rebuild.Recounted{Digest: true, Blocks: 1, Dropped: 1})
	recount(second, true, rebuild.Recounted{})
	if !w.has(t, second) || w.Resync.Wanted() != 1 {
		t.Errorf("the block is gone, or not queued: %d", w.Resync.Wanted())
	}
	if held, err := w.Writer.Refer(t.Context(), second, []blockapi.Owner{lost}); err != nil || !held { // as the resynchronisation does
		t.Errorf("%v, %v", held, err)
	}
	recount(second, true, rebuild.Recounted{})
}

// TestRecountLive: counts of what lives in segments become right, while blocks come
// and go, and one that is too low gives nothing up meanwhile.
func TestRecountLive(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Segments.SegmentBytes = 100_000 })
	alive, _ := w.fill(t, 40, 2)
	before, err := w.Usage()
	if err != nil {
		t.Fatal(err)
	}
	quick := func(context.Context, time.Duration) error { return nil }
	if n, err := w.Auditor.RecountLive(t.Context(), quick); err != nil || n != 0 {
		t.Fatalf("%d wrong, %v", n, err)
	}
	first, second := append([]byte{'s'}, 0, 0, 0, 0, 0, 0, 0, 1), append([]byte{'s'}, 0, 0, 0, 0, 0, 0, 0, 2)
	w.spoil(t, first, 12)  // 16 Mi blocks more
	w.spoil(t, second, 20) // 16 MiB more
	var busy sync.WaitGroup
	for range 8 {
		busy.Go(func() { w.put(t, blocktest.Owner(), blocktest.Random(10_000)) })
	}
	n, err := w.Auditor.RecountLive(t.Context(), quick)
	busy.Wait()
	if err != nil || n != 2 {
		t.Errorf("%d wrong, %v", n, err)
	}
	after, err := w.Usage()
	if err != nil || after.LiveBytes < before.LiveBytes+80_000 || after.LiveBytes > before.LiveBytes+90_000 {
		t.Errorf("before %+v, after %+v, %v", before, after, err)
	}
	err = w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
		for _, key := range [][]byte{first, second} {
			v, _, err := tx.Get(key)
			if err != nil {
				return err
			}
			v = append([]byte(nil), v...)
			clear(v[1:17]) // nothing lives
			tx.Set(key, v)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, h := range alive {
		if !w.has(t, h) {
			t.Fatal("a block was given up with its segment")
		}
	}
	if n, err := w.Auditor.RecountLive(t.Context(), quick); err != nil || n != 0 {
		t.Errorf("%d wrong after the compaction, %v", n, err)
	}
}

// TestVerify finds what a read finds, and what a read does not look at.
func TestVerify(t *testing.T) {
	w := newWorld(t)
	place := func(h object.Hash) int64 {
		b, found, err := w.storage.Find(h)
		if err != nil || !found {
			t.Fatal(found, err)
		}
		return b.Offset
	}
	flip := func(at int64) {
		path := filepath.Join(w.dir, "segments", "0000000000000001.seg")
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		var b [1]byte
		if _, err := f.ReadAt(b[:], at); err != nil {
			t.Fatal(err)
		}
		b[0] ^= 0x10
		if _, err := f.WriteAt(b[:], at); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for name, damage := range map[string]func(h object.Hash){
		"content":       func(h object.Hash) { flip(place(h) + 500) },
		"record header": func(h object.Hash) { flip(place(h) - 30) },
		"plain size":    func(h object.Hash) { w.spoil(t, append([]byte{'b'}, h[:]...), 5) },
		"encoding":      func(h object.Hash) { w.spoil(t, append([]byte{'b'}, h[:]...), 9) },
	} {
		t.Run(name, func(t *testing.T) {
			o, plain := blocktest.Owner(), blocktest.Random(1000)
			h := w.put(t, o, plain)
			if n, err := w.Reader.Verify(t.Context(), h); err != nil || n != 1000 {
				t.Fatalf("whole: %d, %v", n, err)
			}
			queued := w.Resync.Wanted()
			damage(h)
			if _, err := w.Reader.Verify(t.Context(), h); !fault.Is(err, fault.Corrupt) || w.Resync.Wanted() != queued+1 {
				t.Fatalf("damaged: %v, %d queued", err, w.Resync.Wanted()-queued)
			}
			if err := w.Writer.Take(t.Context(), o, blocktest.BlockOf(plain)); err != nil { // as the resynchronisation does
				t.Fatal(err)
			}
			if n, err := w.Reader.Verify(t.Context(), h); err != nil || n != 1000 {
				t.Errorf("replaced: %d, %v", n, err)
			}
		})
	}
	if _, err := w.Reader.Verify(t.Context(), object.Hash{1}); !fault.Is(err, fault.NotFound) {
		t.Errorf("no block: %v", err)
	}
}
