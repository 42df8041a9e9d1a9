package multibuffer

import (
	"runtime"
	"sync"
	"time"
)

const (
	// minBatchBytes is the least write that waits for others.
	minBatchBytes = 256 << 10
	// A stream's credit for waiting starts at firstWait. It grows by the time that the stream waits for its
	// own data, and by the refunds of complete batches, up to maxWait. Below minWait, the stream does not
	// wait. The socket's buffer fills during a wait, so a slow stream hardly notices.
	minWait, firstWait, maxWait = time.Millisecond, 20 * time.Millisecond, 40 * time.Millisecond
	// futileCost is how many times a wait of up to firstWait is charged if no other stream has joined the
	// batch. The credit can become negative, so a fast stream beside slow streams hardly waits.
	futileCost = 5
	// period is the interval in which a stream must write to count as active.
	period = 250 * time.Millisecond
)

// cpus is read at startup, because servers later raise GOMAXPROCS above the number of CPUs.
var cpus = runtime.GOMAXPROCS(0)

// Batcher collects the writes of concurrent streams until they fill the lanes. It does so only
// while there are more active streams than CPUs, because one stream is faster on a CPU of its own.
// The writer that completes a batch, or runs out of time, hashes for all. The zero value is ready,
// and safe for concurrent use.
type Batcher struct {
	mu   sync.Mutex // guards the fields below, and Stream.counted
	open *batch     // nil if no write waits
	// current counts the streams that have written since periodStart, and previous the others
	// that wrote in the period before.
	current, previous *int
	periodStart       time.Time
}

type batch struct {
	md5, sha256 []Write
	streams     int
	// refund is added to the credit of each stream. It estimates how long the other writes keep all CPUs
	// busy, because waiting is free while the CPUs are busy. On a saturated server, no stream waits for
	// its data, so all streams would otherwise run out of credit and hash alone.
	refund time.Duration
	done   chan struct{}
}

// hash performs the writes, and wakes their streams.
func (b *batch) hash(complete bool) {
	began := time.Now()
	MD5.WriteAll(b.md5)
	SHA256.WriteAll(b.sha256)
	if complete {
		perWrite := 2 * time.Since(began) // about the time to receive, hash and store one write alone
		b.refund = perWrite * time.Duration(b.streams-1) / time.Duration(cpus)
	}
	close(b.done)
}

// Stream computes the hashes of one stream of data. It belongs to one goroutine.
type Stream struct {
	// MD5 and SHA256 are nil unless they are wanted.
	MD5, SHA256 *Hash

	batcher   *Batcher
	counted   *int          // the count of active streams that includes this one, or nil
	credit    time.Duration // how long the stream may wait for others
	lastBatch time.Time     // the end of its last batch, or its start
}

// NewStream returns a stream without hashes. The streams of a nil Batcher never wait for others.
func (b *Batcher) NewStream() Stream {
	return Stream{batcher: b, credit: firstWait, lastBatch: time.Now()}
}

// Write adds data to the hashes.
func (s *Stream) Write(data []byte) {
	md5 := s.writeOrDefer(MD5, s.MD5, data)
	sha256 := s.writeOrDefer(SHA256, s.SHA256, data)
	if md5 == nil && sha256 == nil {
		return
	}

	s.credit = min(s.credit+time.Since(s.lastBatch), maxWait)
	joined, complete := s.batcher.join(s, md5, sha256)
	if complete || s.await(joined) {
		joined.hash(complete)
	}
	<-joined.done
	s.credit += joined.refund
	s.lastBatch = time.Now()
}

// writeOrDefer performs a write at once, or returns it if it belongs in a batch.
func (s *Stream) writeOrDefer(a *Algorithm, h *Hash, data []byte) []Write {
	if h == nil {
		return nil
	}
	if s.batcher == nil || a.kernel.run == nil || len(data) < minBatchBytes {
		h.Write(data)
		return nil
	}
	return []Write{{h, data}}
}

// await waits for a batch as long as the credit lasts. It reports whether the caller must hash it.
func (s *Stream) await(joined *batch) (taken bool) {
	if s.credit < minWait {
		return s.batcher.take(joined)
	}

	began := time.Now()
	timeout := time.NewTimer(s.credit)
	defer timeout.Stop()
	select {
	case <-joined.done:
	case <-timeout.C:
		taken = s.batcher.take(joined)
	}
	waited := time.Since(began)
	s.credit = max(s.credit-waited, 0)
	if taken && joined.streams == 1 {
		s.credit -= (futileCost - 1) * min(waited, firstWait)
	}
	return taken
}

// End tells other streams not to wait for this one. Without it, they learn that within two periods.
func (s *Stream) End() {
	if s.counted == nil {
		return
	}
	s.batcher.mu.Lock()
	defer s.batcher.mu.Unlock()
	s.count(nil)
}

// count moves the stream to another count of active streams. The caller holds Batcher.mu.
func (s *Stream) count(to *int) {
	if s.counted != nil {
		*s.counted--
	}
	s.counted = to
	if to != nil {
		*to++
	}
}

// join adds a stream's writes to the open batch. If that completes it, the caller must hash it.
func (b *Batcher) join(s *Stream, md5, sha256 []Write) (joined *batch, complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.open == nil {
		b.open = &batch{done: make(chan struct{})}
	}
	joined = b.open
	joined.md5 = append(joined.md5, md5...)
	joined.sha256 = append(joined.sha256, sha256...)
	joined.streams++

	active := b.active(s)
	complete = joined.streams >= min(Lanes, active) || active <= cpus
	if complete {
		b.open = nil
	}
	return joined, complete
}

// active counts s as active, and returns the number of active streams. The caller holds mu.
func (b *Batcher) active(s *Stream) int {
	age := time.Since(b.periodStart)
	if age >= 2*period {
		b.current = new(int)
	}
	if age >= period {
		b.previous, b.current = b.current, new(int)
		b.periodStart = time.Now()
	}
	s.count(b.current)
	return *b.current + *b.previous
}

// take closes a batch, and reports whether it was still open.
func (b *Batcher) take(joined *batch) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open != joined {
		return false
	}
	b.open = nil
	return true
}
