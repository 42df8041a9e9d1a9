package stream

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Writes with a payload of at least bulkBytes are paced.
	bulkBytes = 8 << 10
	// packetBytes is the usual payload size of a TCP packet.
	packetBytes = 1448
)

// links holds the pacing state for each remote machine. The pacing state is global to the process,
// because all connections to a machine queue at the same bottleneck.
type links struct {
	mu sync.Mutex
	to map[netip.Addr]*link // guarded by mu
	// nearest is the lowest idle RTT of any paced link, in nanoseconds. All links derive their target
	// queueing delay from this one RTT. If the targets differed, a link with a lower target would
	// lose its bandwidth to the other links.
	nearest atomic.Int64
}

var outbound = links{to: make(map[netip.Addr]*link)}

// link is the pacing state for one remote machine, with the connections that are sending to it.
type link struct {
	mu         sync.Mutex
	governor   governor               // guarded by mu
	flows      map[*net.TCPConn]*flow // guarded by mu
	sampledAt  time.Time              // when the flows were last sampled; guarded by mu
	backlogged bool                   // the last sample had data left to send; guarded by mu
	used       time.Time              // guarded by mu
	nextSlice  time.Time              // when the next writer may send; guarded by mu
	writers    []*writer              // in the order of their arrival; guarded by mu
	granting   bool                   // a timer will call grant; guarded by mu
}

// flow is a connection with data to send. Its fields are guarded by link.mu.
type flow struct {
	acked   int64 // bytes acknowledged at the last sample
	packet  int   // maximum segment size
	request bool  // the connection carries requests, not answers
	writing bool  // a payload is still being written to the socket
	limits  limits
}

// limits are the socket options that pace a connection. The zero value sets no limits.
type limits struct {
	rate   float64 // bytes per second
	unsent int     // maximum unsent bytes in the socket buffer
}

// write writes a frame to s, paced at the rate of its link. c is the TCP connection beneath s.
func (l *links) write(s *Conn, c *net.TCPConn, head, payload []byte) error {
	to, f := l.begin(c, !s.serverSide)
	if f == nil {
		return s.writeAll(head, payload)
	}
	defer to.end(f)

	if _, err := s.Write(head); err != nil {
		return err
	}
	for len(payload) > 0 {
		n, err := to.awaitSlice(f, len(payload), s.aborted)
		if err == nil {
			_, err = s.Write(payload[:n])
		}
		if err != nil {
			return err
		}
		payload = payload[n:]
	}
	return nil
}

// begin registers c for pacing until its data has been acknowledged. The results are nil if the
// peer is on the same site, or if the kernel provides no TCP statistics. If the results are not
// nil, the caller must call end() afterwards.
func (l *links) begin(c *net.TCPConn, request bool) (*link, *flow) {
	remote, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || remote.IP.IsLoopback() {
		return nil, nil
	}

	s, ok := readTCPStats(c)
	if !ok || s.minRTT < localRTT {
		return nil, nil
	}

	to := l.linkTo(remote.AddrPort().Addr().Unmap())
	to.mu.Lock()
	defer to.mu.Unlock()

	to.used = time.Now()
	if len(to.flows) == 0 {
		to.sampledAt, to.backlogged = to.used, false
		time.AfterFunc(unlimitedStep, to.step)
	}

	f := to.flows[c]
	if f == nil {
		f = &flow{request: request, acked: s.acked, packet: max(s.packet, 2*recordOverhead)}
		to.flows[c] = f
	}

	f.writing = true
	f.limit(c, to.limits())
	return to, f
}

func (l *link) end(f *flow) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.writing = false
}

func (l *links) linkTo(addr netip.Addr) *link {
	l.mu.Lock()
	defer l.mu.Unlock()
	to := l.to[addr]
	if to == nil {
		maps.DeleteFunc(l.to, func(_ netip.Addr, other *link) bool { return other.expired() })
		to = &link{flows: make(map[*net.TCPConn]*flow)}
		l.to[addr] = to
	}
	return to
}

// targetDelay records the idle RTT of a link, and returns the target queueing delay that all links
// share.
func (l *links) targetDelay(base time.Duration) time.Duration {
	nearest := time.Duration(l.nearest.Load())
	if base >= localRTT && (nearest == 0 || base < nearest) {
		l.nearest.Store(int64(base))
		nearest = base
	}
	return min(max(nearest*2/5, minTargetDelay), maxTargetDelay)
}

// expired reports whether the link has been idle so long that its measurements are obsolete.
func (l *link) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.flows) == 0 && time.Since(l.used) > 2*baseRTTWindow
}

// tcpStats holds the kernel's statistics for a connection.
type tcpStats struct {
	rtt, minRTT time.Duration
	sinceAck    time.Duration // time since the last acknowledgement
	acked       int64
	packet      int  // maximum segment size
	unsent      bool // the socket buffer holds unsent data
	outstanding bool // some data is unsent or unacknowledged
}

// step samples all sending connections, runs the rate controller, and applies the new rate. step
// reschedules itself until no connection has outstanding data.
func (l *link) step() {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Now()
	r := sample{duration: now.Sub(l.sampledAt)}
	backlogged := false
	requests := false
	for c, f := range l.flows {
		s, ok := readTCPStats(c)
		if !ok {
			delete(l.flows, c)
			continue
		}
		if !s.outstanding && !f.writing {
			delete(l.flows, c)
			f.limit(c, limits{}) // the connection's next frame may be small, and must not be paced
		}

		r.acked += s.acked - f.acked
		f.acked = s.acked
		backlogged, requests = backlogged || s.unsent || f.writing, requests || f.request
		if s.sinceAck <= r.duration && (r.rtt == 0 || s.rtt < r.rtt) {
			r.rtt = s.rtt
		}
		if r.minRTT == 0 || s.minRTT < r.minRTT {
			r.minRTT = s.minRTT
		}
	}

	r.backlogged, l.backlogged, l.sampledAt = backlogged && l.backlogged, backlogged, now
	next := minStep
	if r.rtt > 0 {
		if rate := l.governor.rate; rate > 0 {
			r.gap = time.Duration(1.5 * packetBytes / rate * float64(time.Second))
		}
		target := outbound.targetDelay(l.governor.base)
		if !requests {
			target /= answerDelayDivisor
		}
		next = l.governor.step(now, r, target)
	}

	for c, f := range l.flows {
		f.limit(c, l.limits())
	}
	if len(l.flows) > 0 {
		time.AfterFunc(next, l.step)
	}
}

func (f *flow) limit(c *net.TCPConn, to limits) {
	if f.limits != to {
		f.limits = to
		applyLimits(c, to)
	}
}
