package blockstream

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
)

const testBlock = 16

func newPipeline() *Pipeline {
	return New(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), Config{
		BlockBytes: testBlock, PageBlocks: 4, WriteWindow: 8, ReadWindow: 4,
		WriteMemory: 1 << 30, ReadMemory: 64 * testBlock, ClaimAfter: time.Minute, Now: time.Now,
	})
}

// put writes content of the given number of blocks.
func (p *Pipeline) put(t *testing.T, blocks int) Source {
	src := Source{Bucket: object.NewBucketID(), Version: object.NewVersionID(), Body: record.ObjectBody{Kind: record.Paged}}
	w := p.NewWriter(t.Context(), blockapi.Owner{Bucket: src.Bucket, Key: "k", Version: src.Version}, Cipher{})
	defer w.Stop()

	in, err := p.ReadFirst(t.Context(), bytes.NewReader(make([]byte, blocks*testBlock)), Cipher{})
	if err == nil {
		err = w.WriteAll(in, 1<<30)
	}
	if err == nil {
		src.Body.Manifest, _, err = w.Finish(true)
	}
	if err != nil {
		t.Error(err)
	}
	return src
}

// heldBlocks is a block store whose reads and writes wait until its channel `open` is closed.
type heldBlocks struct {
	blockapi.Store
	begun atomic.Int64
	open  chan struct{}
}

func (h *heldBlocks) Write(ctx context.Context, o blockapi.Owner, buf []byte, named func(object.Hash)) error {
	return h.Store.Write(ctx, o, buf, func(hash object.Hash) {
		named(hash)
		h.begun.Add(1)
		<-h.open
	})
}

func (h *heldBlocks) Get(ctx context.Context, hash object.Hash) ([]byte, error) {
	<-h.open
	return h.Store.Get(ctx, hash)
}

func (p *Pipeline) holdBlocks() (begun *atomic.Int64, open chan struct{}) {
	h := &heldBlocks{Store: p.blocks, open: make(chan struct{})}
	p.blocks = h
	return &h.begun, h.open
}

// TestUploadsShareTheirWindows checks that a single upload has the maximum number of blocks in
// flight. Many concurrent uploads have one block in flight each, and share a pool of slots for
// additional blocks.
func TestUploadsShareTheirWindows(t *testing.T) {
	for _, many := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline()
			uploads, want := 1, p.cfg.WriteWindow
			if many {
				uploads = cap(p.buffers.extra)
				want = uploads + cap(p.buffers.extra)
			}

			inFlight, open := p.holdBlocks()
			var all sync.WaitGroup
			for range uploads {
				all.Go(func() { p.put(t, 20) })
			}
			synctest.Wait()
			if inFlight.Load() != int64(want) {
				t.Errorf("%d uploads have %d blocks on their way, want %d", uploads, inFlight.Load(), want)
			}

			close(open)
			all.Wait()
			if len(p.buffers.extra) != 0 {
				t.Errorf("%d places were not given back", len(p.buffers.extra))
			}
		})
	}
}

// TestReadAheadFollowsTheSlowerSide checks that slow block nodes increase the read-ahead, and that
// a slow client reduces it.
func TestReadAheadFollowsTheSlowerSide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline()
		r, err := p.Open(t.Context(), p.put(t, 30), 0, 30*testBlock)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()

		read := func(blocks int) {
			for range blocks {
				if _, err := io.CopyN(io.Discard, r, testBlock); err != nil {
					t.Error(err)
				}
			}
		}
		synctest.Wait()
		_, open := p.holdBlocks()
		go read(3)
		synctest.Wait()
		if p.reads.pool.Used() != int64(p.cfg.ReadWindow) {
			t.Errorf("slow nodes: %d blocks, want %d", p.reads.pool.Used(), p.cfg.ReadWindow)
		}

		close(open)
		for range 2 * p.cfg.ReadWindow {
			synctest.Wait()
			read(1)
		}

		if p.reads.pool.Used() != minWidth {
			t.Errorf("a slow client: %d blocks, want %d", p.reads.pool.Used(), minWidth)
		}
	})
}

// delayedBlocks is a block store whose reads take a fixed time.
type delayedBlocks struct {
	blockapi.Store
	delay time.Duration
}

func (d delayedBlocks) Get(ctx context.Context, hash object.Hash) ([]byte, error) {
	time.Sleep(d.delay)
	return d.Store.Get(ctx, hash)
}

func TestOnlyHardDisksGetAWideWindow(t *testing.T) {
	const blocks = 200
	for _, c := range []struct {
		name                string
		delay               time.Duration
		others, least, most int64 // in blocks
	}{
		{"SSD", time.Millisecond, 0, 2, 4},
		{"hard disks", 15 * time.Millisecond, 0, 12, 16},
		{"hard disks beside other downloads", 15 * time.Millisecond, 16, 2, 4},
		{"slow link", time.Second, 0, 2, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline()
			src := p.put(t, blocks)
			p.blocks = delayedBlocks{p.blocks, c.delay}
			for range c.others {
				p.reads.try(t.Context())
			}

			r, err := p.Open(t.Context(), src, 0, blocks*testBlock)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()

			var widest int64
			for range blocks {
				if _, err := io.CopyN(io.Discard, r, testBlock); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				widest = max(widest, p.reads.pool.Used()-c.others)
			}
			if widest < c.least || widest > c.most {
				t.Errorf("%s: the window reached %d blocks, want %d to %d", c.name, widest, c.least, c.most)
			}
		})
	}
}
