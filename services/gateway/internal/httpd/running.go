package httpd

import (
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// trackRequest records the start or the end of a connection's request. The caller holds mu.
func (t *connTable) trackRequest(c net.Conn, state fasthttp.ConnState) {
	if state != fasthttp.StateActive {
		delete(t.running, c)
		return
	}
	if t.running == nil {
		t.running = map[net.Conn]time.Time{}
	}
	t.running[c] = time.Now()
}

// RunningFor counts the requests that have been running for at least the given time, without the
// parked ones.
func (s *Server) RunningFor(age time.Duration) (count int) {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	for _, began := range s.conns.running {
		if time.Since(began) >= age {
			count++
		}
	}
	return count
}
