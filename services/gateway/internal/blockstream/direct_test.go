package blockstream

import (
	"bytes"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// pacedReader records the sizes of its reads, and takes its time for each.
type pacedReader struct {
	io.Reader
	delay time.Duration
	sizes []int
}

func (r *pacedReader) Read(p []byte) (int, error) {
	time.Sleep(r.delay)
	r.sizes = append(r.sizes, len(p))
	return r.Reader.Read(p)
}

func TestOnlyFastUploadsAreReadIntoTheirBlocks(t *testing.T) {
	for delay, want := range map[time.Duration]int{time.Millisecond: mediaBlock, time.Second: pieceBytes} {
		synctest.Test(t, func(t *testing.T) {
			p := spoolingPipeline(t.TempDir(), 64)
			data := randomBytes(3*mediaBlock + 1)
			client := &pacedReader{Reader: bytes.NewReader(data), delay: delay}
			src := require.Value(p.upload(t.Context(), client))(t)
			wantContent(t, require.Value(p.Open(t.Context(), src, 0, int64(len(data))))(t), data)
			if got := slices.Max(client.sizes); got != want {
				t.Errorf("%v per read: the longest read has %d bytes, want %d", delay, got, want)
			}
		})
	}
}

func TestFastUploadsThatPauseLeaveMemoryForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := spoolingPipeline(t.TempDir(), 16)
		data := randomBytes(2 * mediaBlock)
		var paused sync.WaitGroup
		for range 40 {
			paused.Go(func() {
				client := io.MultiReader(bytes.NewReader(data[:3*pieceBytes]), pause{io.EOF})
				if _, err := p.upload(t.Context(), client); err != nil {
					t.Error(err)
				}
			})
		}

		time.Sleep(10 * time.Second)
		began := time.Now()
		require.Value(p.upload(t.Context(), bytes.NewReader(data)))(t)
		if took := time.Since(began); took != 0 {
			t.Errorf("an upload waited %v for memory", took)
		}
		paused.Wait()
		p.wantReleased(t)
	})
}

func TestCachedBlocksGetNoReadAheadOnABusyGateway(t *testing.T) {
	for delay, want := range map[time.Duration]bool{0: false, time.Millisecond: true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline()
			others := int64(runtime.GOMAXPROCS(0) + 1)
			p.reads = newTokens(8*others, 1)
			src := p.put(t, 20)
			p.blocks = delayedBlocks{p.blocks, delay}
			for range others {
				p.reads.try(t.Context())
			}

			r := require.Value(p.Open(t.Context(), src, 0, 20*testBlock))(t)
			defer r.Close()
			require.Value(io.CopyN(io.Discard, r, 10*testBlock))(t)
			if held := p.reads.pool.Used() - others; held > 1 != want {
				t.Errorf("%v per block: the download holds %d blocks, want read-ahead = %t", delay, held, want)
			}
		})
	}
}
