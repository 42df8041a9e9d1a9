package httpd

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"hangar.example/hangar.git/internal/connlimit"
)

const (
	// lingerTime bounds the reading away of one client's unwanted bytes.
	lingerTime = 10 * time.Second
	// lingerBytes bounds them.
	lingerBytes = 64 << 20
)

// conn can be closed gently. A client that is still sending when its connection
// is closed gets a reset, which destroys the answer on its way; so after an
// early answer the sending half is closed and what still arrives is read away
// for a while.
type conn struct {
	net.Conn
	gentle atomic.Bool
	// sending is set while writes go through sender.
	sending atomic.Bool
	sender  sender
	watch   disconnectWatch
}

// startSending routes writes through the sender, which manages the write deadline, until the next
// call of SetWriteDeadline. fasthttp makes that call before each response.
func (c *conn) startSending(stall time.Duration, busy bool, slotNeeded func() bool) *sender {
	if !busy {
		c.sender.credit = maxCredit
	}
	c.sender.socket, c.sender.stall, c.sender.slotNeeded = c.Conn, stall, slotNeeded
	c.sender.batch.To = &c.sender
	c.sending.Store(true)
	return &c.sender
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.sending.Store(false)
	return c.Conn.SetWriteDeadline(t)
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if c.sending.Load() {
		return c.sender.batch.Write(p)
	}
	return c.Conn.Write(p)
}

// Close implements net.Conn. Closing a second time ends the reading away.
func (c *conn) Close() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok && c.gentle.CompareAndSwap(true, false) {
		if half.CloseWrite() == nil && c.SetReadDeadline(time.Now().Add(lingerTime)) == nil {
			// However it ends, the connection is closed next.
			_, _ = io.CopyN(io.Discard, c.Conn, lingerBytes)
		}
	}
	return c.Conn.Close()
}

// NetConn returns the wrapped connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

// closeGently says whether the connection under c shall be closed so.
func closeGently(c net.Conn, gently bool) {
	if base, ok := connlimit.Find[*conn](c); ok {
		base.gentle.Store(gently)
	}
}

// connTable knows the open connections, so that a stopping server can close
// those that fasthttp would wait for or leave open.
type connTable struct {
	mu sync.Mutex
	// used says whether a connection has sent a request. Guarded by mu.
	used map[net.Conn]bool
	// running has the start of each request in progress. Guarded by mu.
	running map[net.Conn]time.Time
	// stopped says that no connection is to begin any more. Guarded by mu.
	stopped bool
}

func (t *connTable) note(c net.Conn, state fasthttp.ConnState) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trackRequest(c, state)
	switch state {
	case fasthttp.StateNew:
		if t.stopped {
			c.Close()
			return
		}
		t.used[c] = false
	case fasthttp.StateClosed, fasthttp.StateHijacked:
		delete(t.used, c)
	case fasthttp.StateActive:
		t.used[c] = true
	}
}

// stopping reports whether the server has begun to shut down.
func (t *connTable) stopping() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.stopped
}

// refuseNew closes every further connection as soon as it is accepted.
func (t *connTable) refuseNew() { t.close(func(bool) bool { return false }) }

// closeUnused closes the connections that have not sent a request.
func (t *connTable) closeUnused() { t.close(func(used bool) bool { return !used }) }

func (t *connTable) closeAll() { t.close(func(bool) bool { return true }) }

func (t *connTable) close(which func(used bool) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	for c, used := range t.used {
		if which(used) {
			closeGently(c, false)
			c.Close()
		}
	}
}
