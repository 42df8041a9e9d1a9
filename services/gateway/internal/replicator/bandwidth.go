package replicator

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/allowance"
)

var errZeroLimit = errors.New("the bandwidth limit is 0 at this hour")

// isZeroLimit reports whether a bandwidth limit is set to zero, which pauses the replication.
func isZeroLimit(bitsPerSecond *int64) bool { return bitsPerSecond != nil && *bitsPerSecond == 0 }

// bandwidthLimiter applies the target's bandwidth limit to all transfers of a replication session.
// It is safe for concurrent use.
type bandwidthLimiter struct {
	limit allowance.Line

	mu      sync.Mutex
	bucket  *rate.Limiter // in bytes per second, nil for no limit; guarded by mu
	checked time.Time     // when the limit for the time of day was last evaluated; guarded by mu
}

// burstTime is the size of the token bucket, expressed as a duration at the full rate.
const burstTime = 100 * time.Millisecond

// current returns the token bucket for the time of day, or nil if there is no limit.
func (p *bandwidthLimiter) current() *rate.Limiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); !p.limit.IsZero() && now.Sub(p.checked) >= time.Second {
		p.checked = now
		if bits := p.limit.Sends(now); bits == nil {
			p.bucket = nil
		} else if bytes := float64(*bits) / 8; p.bucket == nil || p.bucket.Limit() != rate.Limit(bytes) {
			p.bucket = rate.NewLimiter(rate.Limit(bytes), int(min(max(1, bytes*burstTime.Seconds()), math.MaxInt32)))
		}
	}
	return p.bucket
}

func (p *bandwidthLimiter) isZero() bool {
	bucket := p.current()
	return bucket != nil && bucket.Limit() == 0
}

// limitBandwidth wraps r in a reader that obeys the bandwidth limit and counts the bytes as sent.
func (s *session) limitBandwidth(ctx context.Context, r io.Reader) io.Reader {
	return &limitedReader{ctx, s, r}
}

type limitedReader struct {
	ctx     context.Context
	session *session
	r       io.Reader
}

// readsPerSecond limits a single read to 1/readsPerSecond of the bytes allowed per second, so that
// a low bandwidth limit does not stall a transfer for long.
const readsPerSecond = 16

func (p *limitedReader) Read(b []byte) (int, error) {
	bucket := p.session.limiter.current()
	if bucket != nil {
		if bucket.Limit() == 0 {
			return 0, errZeroLimit
		}
		b = b[:min(len(b), max(1, int(min(bucket.Limit()/readsPerSecond, math.MaxInt32))))] // within the burst
	}
	n, err := p.r.Read(b)
	if bucket != nil {
		patience.Doze(p.ctx, bucket.ReserveN(time.Now(), n).Delay(), nil)
	}
	p.session.r.count(p.session.remote.Name, Count{Bytes: int64(n)})
	return n, err
}
