package metafar

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/peer"
)

// wire simulates a link to one node in another zone, which answers requests in the order of
// arrival.
type wire struct {
	*Lines
	to   []object.NodeID
	rate float64 // bytes per second

	mu   sync.Mutex
	free time.Time
}

func newWire(mbit float64) *wire {
	return &wire{Lines: New(nil, new(peer.Table), func(object.NodeID) bool { return true }), to: []object.NodeID{object.NewNodeID()}, rate: mbit * 1e6 / 8}
}

// carry sleeps until the bytes have crossed the link and a round trip has passed.
func (w *wire) carry(bytes int) {
	w.mu.Lock()
	if now := time.Now(); w.free.Before(now) {
		w.free = now
	}
	w.free = w.free.Add(time.Duration(float64(bytes) / w.rate * float64(time.Second)))
	wait := time.Until(w.free)
	w.mu.Unlock()
	time.Sleep(wait + 30*time.Millisecond)
}

// write runs one concurrent write per client, and returns the longest time that a write was in
// flight.
func (w *wire) write(t *testing.T, clients, bytes int) (longest time.Duration) {
	var writing sync.WaitGroup
	for range clients {
		writing.Go(func() {
			done, err := w.Turn(t.Context(), w.to, bytes)
			if err != nil {
				t.Error(err)
				return
			}
			defer done()
			sent := time.Now()
			w.carry(bytes)
			w.Lines.mu.Lock()
			defer w.Lines.mu.Unlock()
			w.recordAnswer(w.to[0], sent)
			longest = max(longest, time.Since(sent))
		})
	}
	writing.Wait()
	return longest
}

// TestWritesQueueLocally checks that queued writes saturate a link of any bandwidth, and that no
// write is in flight for long.
func TestWritesQueueLocally(t *testing.T) {
	for _, mbit := range []float64{1, 20, 1000} {
		synctest.Test(t, func(t *testing.T) {
			const clients, bytes = 1000, 30_000
			w, began := newWire(mbit), time.Now()
			longest := w.write(t, clients, bytes)
			needs := time.Duration(clients * bytes / w.rate * float64(time.Second))
			if took := time.Since(began); took > needs+time.Second/2 || longest > 3*time.Second {
				t.Errorf("%v Mbit/s: %v for what needs %v, and a write was under way for %v", mbit, took, needs, longest)
			}
		})
	}
}

func TestWaitEndsOnOutageOrCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(1)
		for range minInFlight {
			done, err := w.Turn(t.Context(), w.to, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			defer done()
		}

		began := time.Now()
		if _, err := w.Turn(t.Context(), w.to, 100); err != nil || time.Since(began) > 0 {
			t.Errorf("a small write behind large ones, after %v: %v", time.Since(began), err)
		}
		if _, err := w.Turn(t.Context(), w.to, 1<<20); !fault.Is(err, fault.Unavailable) || time.Since(began) != silenceTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := w.Turn(ctx, w.to, 1<<20); !fault.Is(err, fault.Canceled) || len(w.large.waiting) > 0 {
			t.Errorf("%d writes wait, %v", len(w.large.waiting), err)
		}
	})
}

// TestPageSizeAdaptsToTheLink checks that no listing page times out on a slow link, and that pages soon
// reach their full size on a fast link.
func TestPageSizeAdaptsToTheLink(t *testing.T) {
	const whole, limit = 768 << 10, 2 * time.Second
	for _, mbit := range []float64{1, 5, 100} {
		synctest.Test(t, func(t *testing.T) {
			w, last := newWire(mbit), 0
			for range 4 {
				err := w.Page(t.Context(), w.to[0], whole, limit, func(ctx context.Context, most int) (int, error) {
					w.carry(most)
					last = most
					return most, ctx.Err()
				})
				if err != nil {
					t.Errorf("%v Mbit/s, a page of %d bytes: %v", mbit, last, err)
				}
			}
			if last < min(whole, int(w.rate/2)) {
				t.Errorf("%v Mbit/s: pages of %d bytes", mbit, last)
			}
		})
	}
}

// Requests for rows use direct connections, and overtake the pages that wait in NATS.
func TestQueuedPagesDoNotCountAsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(1)
		var listings sync.WaitGroup
		for range 16 {
			listings.Go(func() {
				err := w.Page(t.Context(), w.to[0], smallestPage, 2*time.Second, func(ctx context.Context, most int) (int, error) {
					w.carry(most)
					return most, ctx.Err()
				})
				if err != nil {
					t.Errorf("a page behind others: got %v, want no error", err)
				}
			})
		}

		for range 100 {
			sent := time.Now()
			time.Sleep(100 * time.Millisecond)
			w.Lines.mu.Lock()
			w.recordAnswer(w.to[0], sent)
			w.Lines.mu.Unlock()
		}
		listings.Wait()
	})
}
