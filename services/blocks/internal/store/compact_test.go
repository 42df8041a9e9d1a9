package store

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// fill puts n blocks of 10 kB with an owner each, of which every dead-th dies.
func (w *world) fill(t *testing.T, n, dead int) (alive, gone []object.Hash) {
	for i := range n {
		o := blocktest.Owner()
		h := w.put(t, o, blocktest.Random(10_000))
		if i%dead == 0 {
			alive = append(alive, h)
			continue
		}
		gone = append(gone, h)
		w.kill(o)
		w.hint(t, o)
	}
	w.pass(2 * grace)
	w.collect(t)
	return alive, gone
}

func TestCompactionReclaims(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Segments.SegmentBytes = 100_000 })
	alive, _ := w.fill(t, 100, 5)
	before, err := w.Usage()
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	after, err := w.Usage()
	if err != nil {
		t.Fatal(err)
	}
	if after.DeadBytes > 200_000 || after.DeadBytes >= before.DeadBytes/2 || after.LiveBytes != before.LiveBytes {
		t.Fatalf("before %+v, after %+v", before, after)
	}
	w.restart(t)
	for _, h := range alive {
		if !w.has(t, h) {
			t.Fatal("compaction lost a block")
		}
	}
}

// shortOfRoom makes a disk seem nearly full, however large it is.
func shortOfRoom(o *storage.Options) {
	o.Segments.FreeBytes = func(string) (int64, error) { return 100 << 20, nil }
}

// On a full disk what is dead goes at once, without a copy of what lives, also from
// the segment that is written to.
func TestAFullDiskGetsBackWhatIsDead(t *testing.T) {
	w := newWorld(t, shortOfRoom, func(o *storage.Options) { o.Segments.SegmentBytes = 12_000_000 })
	const third = 3
	var alive []object.Hash
	for i := range 60 {
		o := blocktest.Owner()
		h := w.put(t, o, blocktest.Random(500_000))
		if i%third == 0 {
			w.kill(o)
			w.hint(t, o)
		} else {
			alive = append(alive, h)
		}
	}
	before := w.storage.Volumes.Statuses()[0].UsedBytes
	w.pass(2 * grace)
	w.collect(t)
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	check := func(when string) {
		t.Helper()
		u, err := w.Usage()
		if used := w.storage.Volumes.Statuses()[0].UsedBytes; err != nil || used > before*3/4 || u.DeadBytes > before/10 {
			t.Errorf("%s: %d bytes used of %d before, %+v, %v", when, used, before, u, err)
		}
		for _, h := range alive {
			if !w.has(t, h) {
				t.Fatalf("%s: a block is lost", when)
			}
		}
	}
	check("after compaction")
	if n := w.Counters().BytesMoved.Load(); n > 0 {
		t.Errorf("%d bytes were copied", n)
	}
	w.restart(t)
	check("after a restart")
}

// What an index does not know any more, though it counts it, is not taken for dead.
func TestAFullDiskKeepsWhatTheIndexLost(t *testing.T) {
	w := newWorld(t, shortOfRoom, func(o *storage.Options) { o.Segments.SegmentBytes = 100_000 })
	alive, _ := w.fill(t, 40, 2)
	lost, found, err := w.storage.Find(alive[0])
	if err != nil || !found {
		t.Fatal(err)
	}
	err = w.storage.Committer.Update(t.Context(), func(tx *kv.Tx) error {
		tx.Delete(append([]byte{'b'}, alive[0][:]...))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := w.storage.Volumes.Read(lost.Location, make([]byte, lost.StoredBytes)); err != nil {
		t.Errorf("its block: %v", err)
	}
}

func TestCompactionUnderReadersAndWriters(t *testing.T) {
	t.Run("with plenty of room", func(t *testing.T) { compactBesideRequests(t, func(*storage.Options) {}) })
	t.Run("on a full disk", func(t *testing.T) { compactBesideRequests(t, shortOfRoom) })
}

func compactBesideRequests(t *testing.T, room func(*storage.Options)) {
	w := newWorld(t, room, func(o *storage.Options) { o.Segments.SegmentBytes = 100_000 })
	alive, _ := w.fill(t, 100, 4)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for i := range 3 {
		wg.Go(func() {
			for n := i; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				if h := alive[n%len(alive)]; !w.has(t, h) {
					t.Error("a block vanished under a reader")
					return
				}
				if n%7 == 0 && !w.has(t, w.put(t, blocktest.Owner(), blocktest.Random(5_000))) {
					t.Error("a block vanished under its writer")
					return
				}
			}
		})
	}
	for range 5 {
		if err := w.Compactor.Compact(t.Context()); err != nil {
			t.Error(err)
		}
	}
	close(stop)
	wg.Wait()
	if u, err := w.Usage(); err != nil || u.DeadBytes > 300_000 {
		t.Fatalf("little was compacted: %+v, %v", u, err)
	}
}

func TestCompactionKeepsWhatItCannotRead(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Segments.SegmentBytes = 100_000 })
	alive, _ := w.fill(t, 40, 5)
	b, found, err := w.storage.Find(alive[0])
	if err != nil || !found {
		t.Fatal(err)
	}
	spoil(t, w, b.Location)
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := w.Compactor.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Get(t.Context(), alive[0]); !fault.Is(err, fault.Corrupt) {
		t.Fatalf("a spoilt block: %v", err)
	}
	for _, h := range alive[1:] {
		if !w.has(t, h) {
			t.Fatal("compaction lost a block")
		}
	}
}

// spoil changes a byte of a record's data on the disk.
func spoil(t *testing.T, w *world, at segment.Location) {
	t.Helper()
	path := filepath.Join(w.dir, "segments", fmt.Sprintf("%016x.seg", uint64(at.Segment)))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at.Offset); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0xFF
	if _, err := f.WriteAt(b[:], at.Offset); err != nil {
		t.Fatal(err)
	}
}
