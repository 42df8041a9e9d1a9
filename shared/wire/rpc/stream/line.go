package stream

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// bulkBytes is the least payload that is worth governing.
	bulkBytes = 8 << 10
	// packetBytes are what a packet usually carries.
	packetBytes = 1448
)

// lines are the ways to other machines. They belong to the process as a whole, however
// many connections it has, since these wait in the same buffer.
type lines struct {
	mu sync.Mutex
	to map[netip.Addr]*line // guarded by mu
	// nearest is the shortest round trip that is governed, in ns: all lines may have the same
	// delay, or those that are allowed less would give way to the others.
	nearest atomic.Int64
}

var outward = lines{to: make(map[netip.Addr]*line)}

// line is the way to one machine, and the connections with payload on it.
type line struct {
	mu       sync.Mutex
	governor governor               // guarded by mu
	flows    map[*net.TCPConn]*flow // guarded by mu
	looked   time.Time              // when the flows were last looked at; guarded by mu
	hungry   bool                   // something was left to send then; guarded by mu
	used     time.Time              // guarded by mu
	free     time.Time              // when the next slice is due; guarded by mu
	writers  []*writer              // in the order of their arrival; guarded by mu
	granting bool                   // grant comes back; guarded by mu
}

// flow is a connection that has something to send. Guarded by line.mu.
type flow struct {
	acked   int64 // what had arrived at the last look
	packet  int   // bytes in a packet
	request bool  // it carries requests, not answers
	writing bool  // not all is with the kernel yet
	limits  limits
}

// limits are what the kernel keeps a connection to. The zero value limits nothing.
type limits struct {
	rate   float64 // bytes a second
	unsent int     // bytes that may wait to be sent
}

// write writes a frame to a connection that rests on c, at the rate of the line that c is on.
func (l *lines) write(s *Conn, c *net.TCPConn, head, payload []byte) error {
	to, f := l.begin(c, !s.answers)
	if f == nil {
		return s.writeAll(head, payload)
	}
	defer to.end(f)
	if _, err := s.Write(head); err != nil {
		return err
	}
	for len(payload) > 0 {
		n, err := to.await(f, len(payload), s.aborted)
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

// begin has a connection governed until what is written to it has arrived. There is no flow within
// a site, nor where the kernel does not tell; otherwise end must follow.
func (l *lines) begin(c *net.TCPConn, request bool) (*line, *flow) {
	remote, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || remote.IP.IsLoopback() {
		return nil, nil
	}
	s, ok := look(c)
	if !ok || s.least < nearby {
		return nil, nil
	}
	to := l.line(remote.AddrPort().Addr().Unmap())
	to.mu.Lock()
	defer to.mu.Unlock()
	to.used = time.Now()
	if len(to.flows) == 0 {
		to.looked, to.hungry = to.used, false
		time.AfterFunc(firstStep, to.step)
	}
	f := to.flows[c]
	if f == nil {
		f = &flow{request: request, acked: s.acked, packet: max(s.packet, 2*recordRoom)}
		to.flows[c] = f
	}
	f.writing = true
	f.limit(c, to.limits())
	return to, f
}

func (l *line) end(f *flow) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.writing = false
}

func (l *lines) line(addr netip.Addr) *line {
	l.mu.Lock()
	defer l.mu.Unlock()
	to := l.to[addr]
	if to == nil {
		for a, other := range l.to {
			if other.forgotten() {
				delete(l.to, a)
			}
		}
		to = &line{flows: make(map[*net.TCPConn]*flow)}
		l.to[addr] = to
	}
	return to
}

// allowed is how much delay there may be, as one of the lines has a round trip of base.
func (l *lines) allowed(base time.Duration) time.Duration {
	nearest := time.Duration(l.nearest.Load())
	if base >= nearby && (nearest == 0 || base < nearest) {
		l.nearest.Store(int64(base))
		nearest = base
	}
	return min(max(nearest*2/5, leastAllowed), mostAllowed)
}

// forgotten reports whether what is known of the line is too old to be of use.
func (l *line) forgotten() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.flows) == 0 && time.Since(l.used) > 2*baseLasts
}

// sight is what the kernel says of a connection.
type sight struct {
	rtt, least time.Duration
	heard      time.Duration // since the other side last confirmed something
	acked      int64
	packet     int  // bytes in a packet
	unsent     bool // not all was sent yet
	open       bool // not all has arrived yet
}

// step looks at all flows, has the governor decide, and comes back until nothing is on its
// way any more.
func (l *line) step() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	r, hungry, requests := reading{lasted: now.Sub(l.looked)}, false, false
	for c, f := range l.flows {
		s, ok := look(c)
		if !ok {
			delete(l.flows, c)
			continue
		}
		if !s.open && !f.writing {
			delete(l.flows, c)
			f.limit(c, limits{}) // what it sends next may be small
		}
		r.arrived += s.acked - f.acked
		f.acked = s.acked
		hungry, requests = hungry || s.unsent || f.writing, requests || f.request
		if s.heard <= r.lasted && (r.rtt == 0 || s.rtt < r.rtt) {
			r.rtt = s.rtt
		}
		if r.least == 0 || s.least < r.least {
			r.least = s.least
		}
	}
	r.hungry, l.hungry, l.looked = hungry && l.hungry, hungry, now
	next := shortestStep
	if r.rtt > 0 {
		if rate := l.governor.rate; rate > 0 {
			r.gap = time.Duration(1.5 * packetBytes / rate * float64(time.Second))
		}
		allowed := outward.allowed(l.governor.base)
		if !requests {
			allowed /= answersAllowed
		}
		next = l.governor.step(now, r, allowed)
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
		limit(c, to)
	}
}
