package segment

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
)

// coldFile counts the requests that reach the disk through an initially empty page cache.
type coldFile struct {
	*os.File
	cached   map[int64]bool
	requests int
	// writebacks are the lengths of the ranges whose writeback was started.
	writebacks []int64
}

func (f *coldFile) Prefetch(offset, length int64) {
	before := len(f.cached)
	for page := offset / pageBytes; page*pageBytes < offset+length; page++ {
		f.cached[page] = true
	}
	if len(f.cached) > before {
		f.requests++
		time.Sleep(10 * time.Millisecond)
	}
}

func (f *coldFile) ReadCached([]byte, int64) int { return 0 }

func (f *coldFile) Evict(_, _ int64) {}

func (f *coldFile) ReadAt(b []byte, offset int64) (int, error) {
	f.Prefetch(offset, int64(len(b)))
	return f.File.ReadAt(b, offset)
}

func (f *coldFile) StartWriteback(_, length int64) { f.writebacks = append(f.writebacks, length) }

func TestConcurrentWritersWriteLongRuns(t *testing.T) {
	for lanes, runs := range map[Lane][]int64{1: slices.Repeat([]int64{1 << 20}, 32), 2: {4 << 20, 12 << 20, 16 << 20}} {
		var last *coldFile
		l := open(t, t.TempDir(), Options{OpenFile: func(path string, _ bool) (File, error) {
			f, err := os.Create(path)
			last = &coldFile{File: f}
			return last, err
		}}, nil)

		l.opts.SegmentBytes = 1 << 30
		block := blocktest.BlockOf(blocktest.Random(1 << 20))
		for i := range 32 * lanes {
			if _, err := l.AppendTo(i%lanes, block); err != nil {
				t.Fatal(err)
			}
		}

		if !slices.Equal(last.writebacks, runs) {
			t.Errorf("%d lanes: runs of %v bytes, want %v", lanes, last.writebacks, runs)
		}
	}
}

func TestDiskReadsPerObject(t *testing.T) { synctest.Test(t, testDiskReadsPerObject) }

func testDiskReadsPerObject(t *testing.T) {
	f := &coldFile{}
	l := open(t, t.TempDir(), Options{NoSync: true, OpenFile: func(path string, _ bool) (_ File, err error) {
		f.File, err = os.Create(path)
		return f, err
	}}, nil)
	l.opts.SegmentBytes = 1 << 30 // also on a small disk
	block := blocktest.BlockOf(blocktest.Random(1 << 20))
	var records []Location
	for range 80 {
		records = append(records, add(t, l, block))
	}

	for _, c := range []struct {
		name                          string
		blocks, stride, requests, mib int
	}{
		{"one block", 1, 1, 1, 1},
		{"a small object", 4, 1, 4, 4},
		{"a large object", 64, 1, 20, 72},
		{"an object between three others", 16, 4, 16, 16},
	} {
		f.cached, f.requests, l.active[0].readers = make(map[int64]bool), 0, readAhead{}
		rnd := rand.New(rand.NewPCG(1, 1))
		for first := 0; first < c.blocks; first += 4 { // the gateway reads four blocks at once
			for _, i := range rnd.Perm(min(4, c.blocks)) {
				check(t, l, records[(first+i)*c.stride], block.Data)
			}
		}
		if mib := len(f.cached) * pageBytes >> 20; f.requests > c.requests || mib > c.mib {
			t.Errorf("%s: %d requests for %d MiB, want at most %d for %d MiB", c.name, f.requests, mib, c.requests, c.mib)
		}
	}
}

// fastFile holds one record, serves it once per millisecond, and counts the requests to prefetch.
type fastFile struct {
	coldFile
	busy       chan struct{}
	prefetches atomic.Int64
}

func (f *fastFile) Prefetch(_, _ int64) { f.prefetches.Add(1) }

func (f *fastFile) ReadAt(b []byte, offset int64) (int, error) {
	if offset == fileHeader+recordHeader { // the kernel fetches the rest of the record with its first piece
		f.busy <- struct{}{}
		time.Sleep(time.Millisecond)
		<-f.busy
	}
	return f.File.ReadAt(b, offset)
}

func TestBusyFastDiskIsNotPrefetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fastFile{busy: make(chan struct{}, 1)}
		l := open(t, t.TempDir(), Options{NoSync: true, OpenFile: func(path string, _ bool) (_ File, err error) {
			f.File, err = os.Create(path)
			return f, err
		}}, nil)
		block := blocktest.BlockOf(blocktest.Random(2 * prefetchFrom))
		at := add(t, l, block)
		var readers sync.WaitGroup

		for range 16 {
			time.Sleep(time.Microsecond) // fixes the order of the queue
			readers.Go(func() {
				for range 4 {
					check(t, l, at, block.Data)
				}
			})
		}
		readers.Wait()
		if n := f.prefetches.Load(); n != firstReads {
			t.Errorf("%d of 64 reads were prefetched, want %d", n, firstReads)
		}
	})
}

// starvedFile has everything in the page cache, on a machine that is too busy to copy it quickly.
type starvedFile struct{ fastFile }

func (f *starvedFile) ReadCached(b []byte, offset int64) int {
	time.Sleep(10 * seekTime)
	n, _ := f.File.ReadAt(b, offset) // the caller reads the rest again
	return n
}

func TestCachedRecordsAreNotPrefetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &starvedFile{}
		l := open(t, t.TempDir(), Options{NoSync: true, OpenFile: func(path string, _ bool) (_ File, err error) {
			f.File, err = os.Create(path)
			return f, err
		}}, nil)
		block := blocktest.BlockOf(blocktest.Random(2 * prefetchFrom))
		at := add(t, l, block)

		for range 4 * firstReads {
			check(t, l, at, block.Data)
		}
		if n := f.prefetches.Load(); n != firstReads {
			t.Errorf("%d reads were prefetched, want %d", n, firstReads)
		}
	})
}
