package multibuffer

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// countKernelBytes replaces MD5 with a copy that counts the bytes per lane of its kernel. The kernel
// also sleeps, so that minBatchBytes take the given time.
func countKernelBytes(t *testing.T, perBatch time.Duration) *atomic.Int64 {
	original := MD5
	if original.kernel.run == nil {
		t.Skip("this CPU has no kernel")
	}
	var count atomic.Int64
	counting := *original
	counting.kernel.run = func(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32) {
		count.Add(int64(n))
		time.Sleep(perBatch * time.Duration(n) / minBatchBytes)
		original.kernel.run(state, data, n, constants)
	}
	MD5 = &counting
	t.Cleanup(func() { MD5 = original })
	return &count
}

// upload writes a block after each pause, and returns how long the writes took.
func upload(b *Batcher, blocks int, pause time.Duration) (waited time.Duration) {
	block := make([]byte, minBatchBytes)
	s := b.NewStream()
	s.MD5 = MD5.New()
	defer s.End()
	for range blocks {
		time.Sleep(pause)
		began := time.Now()
		s.Write(block)
		waited += time.Since(began)
	}
	return waited
}

func TestConcurrentStreamsGetTheirOwnHashes(t *testing.T) {
	content := randomBytes(8 * minBatchBytes)
	var b Batcher
	var streams sync.WaitGroup
	for seed := range uint64(2*Lanes + cpus) {
		streams.Go(func() {
			rnd := rand.New(rand.NewPCG(seed, 0))
			data := content[rnd.IntN(2*minBatchBytes):]
			s := b.NewStream()
			s.MD5, s.SHA256 = MD5.New(), SHA256.New()
			for rest := data; len(rest) > 0; {
				n := min(len(rest), rnd.IntN(3*minBatchBytes))
				s.Write(rest[:n])
				rest = rest[n:]
			}
			s.End()

			wantMD5, wantSHA256 := md5.Sum(data), sha256.Sum256(data)
			if !bytes.Equal(s.MD5.Sum(nil), wantMD5[:]) || !bytes.Equal(s.SHA256.Sum(nil), wantSHA256[:]) {
				t.Errorf("stream %d: got %x and %x, want %x and %x", seed, s.MD5.Sum(nil), s.SHA256.Sum(nil), wantMD5, wantSHA256)
			}
		})
	}
	streams.Wait()
}

func TestManyStreamsFillTheLanes(t *testing.T) {
	const blocks = 20
	setCPUs(t, 2)
	hashed := countKernelBytes(t, 0)
	count := 2*Lanes + cpus
	synctest.Test(t, func(*testing.T) {
		var b Batcher
		var streams sync.WaitGroup
		for i := range count {
			streams.Go(func() { upload(&b, blocks, 10*time.Millisecond+time.Duration(i)*100*time.Microsecond) })
		}
		streams.Wait()
	})

	checkLanes(t, count*blocks, hashed)
}

func checkLanes(t *testing.T, writes int, hashed *atomic.Int64) {
	t.Helper()
	// Writes that bypass the kernel would raise this figure above Lanes.
	if lanes := float64(writes*minBatchBytes) / float64(hashed.Load()); lanes < Lanes-2 || lanes > Lanes+0.5 {
		t.Errorf("%.1f bytes were written for each byte per lane, want about %d", lanes, Lanes)
	}
}

func setCPUs(t *testing.T, n int) {
	original := cpus
	cpus = n
	t.Cleanup(func() { cpus = original })
}

// The data of these streams arrives at once, so only refunds let them wait. The pause must not be zero:
// hashing alone takes no simulated time, so the first streams could finish before the others start.
func TestStreamsOfASaturatedServerFillTheLanes(t *testing.T) {
	const count, blocks = 2 * Lanes, 100
	setCPUs(t, 2)
	hashed := countKernelBytes(t, 2*time.Millisecond)
	synctest.Test(t, func(*testing.T) {
		var b Batcher
		var streams sync.WaitGroup
		for range count {
			streams.Go(func() { upload(&b, blocks, time.Microsecond) })
		}
		streams.Wait()
	})
	checkLanes(t, count*blocks, hashed)
}

func TestAFastStreamBesideSlowOnesHardlyWaits(t *testing.T) {
	const blocks, hashing, pause, slowPause = 400, 2 * time.Millisecond, 2 * time.Millisecond, 100 * time.Millisecond
	countKernelBytes(t, hashing)
	for _, c := range []struct{ cpus, slow int }{{2, 2}, {2, 3}, {2, 6}, {16, 20}} {
		setCPUs(t, c.cpus)
		synctest.Test(t, func(t *testing.T) {
			var b Batcher
			var slow sync.WaitGroup
			for i := range c.slow {
				slow.Go(func() { upload(&b, 20, slowPause+time.Duration(i)*time.Millisecond) })
			}
			time.Sleep(period)

			// Only shared batches take time to hash, and each has a write of a slow stream.
			began := time.Now()
			writing := upload(&b, blocks, pause)
			total := time.Since(began)
			waited := writing - hashing*time.Duration(c.slow)*(total/slowPause)
			if waited > total/4 {
				t.Errorf("%+v: the fast stream waited for %v of %v, want at most a quarter", c, waited, total)
			}
			slow.Wait()
		})
	}
}

func TestStreamsWithCPUsOfTheirOwnNeverWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Batcher
		var streams sync.WaitGroup
		for i := range cpus {
			streams.Go(func() {
				for range 5 { // an upload that has ended is not waited for
					if waited := upload(&b, 3, time.Duration(5+i)*time.Millisecond); waited != 0 {
						t.Errorf("an upload waited for %v", waited)
					}
				}
			})
		}
		streams.Wait()
	})
}

func TestAbandonedStreamsDelayOthersOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Batcher
		var streams sync.WaitGroup
		for range 2*Lanes + cpus {
			streams.Go(func() {
				s := b.NewStream()
				s.MD5 = MD5.New()
				s.Write(make([]byte, minBatchBytes))
			})
		}
		streams.Wait()

		const blocks, pause = 10, 2 * time.Millisecond
		if waited, limit := upload(&b, blocks, pause), firstWait+blocks*pause; waited > limit {
			t.Errorf("beside abandoned streams, an upload waited for %v, want at most %v", waited, limit)
		}
		time.Sleep(2 * period)
		if waited := upload(&b, blocks, pause); waited != 0 {
			t.Errorf("two periods later, an upload waited for %v", waited)
		}
	})
}
