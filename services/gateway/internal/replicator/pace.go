package replicator

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/wire/patience"
)

var errShut = errors.New("the limit allows nothing at this hour")

// shut reports whether a rate allows nothing.
func shut(bitsPerSecond *int64) bool { return bitsPerSecond != nil && *bitsPerSecond == 0 }

// pace keeps all transfers of a shift to the limit of the target. Safe for concurrent use.
type pace struct {
	limit allowance.Line

	mu sync.Mutex
	// bits is the rate as it was looked up, nil for none. Guarded by mu.
	bits   *int64
	looked time.Time
	// free is when all that was let through has had its time. Guarded by mu.
	free time.Time
}

// savedFor is how much idle time a transfer may make up for.
const savedFor = 100 * time.Millisecond

// rate returns the bits a second of this hour, nil for no limit.
func (p *pace) rate() *int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); !p.limit.IsZero() && now.Sub(p.looked) >= time.Second {
		p.bits, p.looked = p.limit.Sends(now), now
	}
	return p.bits
}

func (p *pace) isShut() bool { return shut(p.rate()) }

// book returns how long n bytes have to wait.
func (p *pace) book(n int, bitsPerSecond int64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if earliest := time.Now().Add(-savedFor); p.free.Before(earliest) {
		p.free = earliest
	}
	p.free = p.free.Add(time.Duration(float64(8*n) / float64(bitsPerSecond) * float64(time.Second)))
	return time.Until(p.free)
}

// paced returns content that keeps to the limit, and is counted as sent.
func (s *shift) paced(ctx context.Context, r io.Reader) io.Reader { return &pacedReader{ctx, s, r} }

type pacedReader struct {
	ctx   context.Context
	shift *shift
	r     io.Reader
}

// sips is in how many pieces the bytes of a second are read, so that no transfer stands still for
// long on a narrow line.
const sips = 16

func (p *pacedReader) Read(b []byte) (int, error) {
	rate := p.shift.pace.rate()
	if shut(rate) {
		return 0, errShut
	}
	if rate != nil {
		b = b[:min(int64(len(b)), max(1, *rate/8/sips))]
	}
	n, err := p.r.Read(b)
	if rate != nil {
		patience.Doze(p.ctx, p.shift.pace.book(n, *rate), nil)
	}
	p.shift.r.count(p.shift.remote.Name, Count{Bytes: int64(n)})
	return n, err
}
