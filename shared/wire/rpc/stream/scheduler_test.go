package stream

import (
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// writeConcurrently writes payloads of the given sizes on a link with a fixed rate. The results are
// the completion time of each payload, and the longest wait for a turn to send.
func writeConcurrently(t *testing.T, rate float64, payloads ...int) (through []time.Duration, longest time.Duration) {
	l, began := &link{governor: governor{rate: rate, bandwidth: rate}}, time.Now()
	through = make([]time.Duration, len(payloads))
	var mu sync.Mutex
	var writing sync.WaitGroup
	for i, left := range payloads {
		writing.Go(func() {
			for left > 0 {
				asked := time.Now()
				n, err := l.awaitSlice(&flow{packet: packetBytes}, left, nil)
				if err != nil || n <= 0 || n > left {
					t.Errorf("a slice of %d of %d bytes: %v", n, left, err)
					return
				}
				left -= n
				mu.Lock()
				longest = max(longest, time.Since(asked))
				mu.Unlock()
			}
			through[i] = time.Since(began)
		})
		synctest.Wait()
	}
	writing.Wait()
	return through, longest
}

func TestBlocksTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, block = 250_000, 1_000_000
		through, longest := writeConcurrently(t, rate, block, block, block, 20_000)
		if all := max(through[1], through[2]); all < 11900*time.Millisecond || all > 12100*time.Millisecond {
			t.Errorf("12 s of the line took %v", all)
		}
		if through[0] > 5*time.Second || through[3] > time.Second/5 {
			t.Errorf("the first block was through after %v, the small payload after %v", through[0], through[3])
		}
		if longest > time.Second {
			t.Errorf("a connection was silent for %v", longest)
		}
	})
}

func TestAbortEndsTheWaitForATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{governor: governor{rate: minRate}, nextSlice: time.Now().Add(time.Second)}
		aborted := make(chan struct{})
		close(aborted)
		if _, err := l.awaitSlice(&flow{packet: packetBytes}, 1, aborted); !errors.Is(err, net.ErrClosed) || len(l.writers) > 0 {
			t.Errorf("%d writers wait, %v", len(l.writers), err)
		}
	})
}
