package httpd

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
)

// A parked request keeps its connection and one goroutine with the smallest
// stack there is: fasthttp's worker, its buffers and its context are given back.
// That goroutine reads, which shows when the client goes away; a wake moves the
// read's deadline into the past. All that takes a larger stack, to look for an
// answer and to serve what follows, runs on a goroutine of its own: a stack that
// has grown once would stay so while the request waits on.

// past interrupts a read.
var past = time.Unix(1, 0)

// mostAhead bounds what a client may send while its request waits.
const mostAhead = 4 << 10

// parking knows the parked requests.
type parking struct {
	places *fairshare.Pool // one unit for each request

	mu      sync.Mutex
	all     map[*parkedRequest]struct{} // guarded by mu
	stopped bool                        // guarded by mu
	running sync.WaitGroup
}

// parkedRequest is one that waits.
type parkedRequest struct {
	Park
	s         *Server
	tenant    fairshare.Tenant
	unprotect func() // ends the exemption from the connection limit
	// ahead is what the client has sent beyond the request, one what is read next.
	ahead []byte
	one   [1]byte
	// request is what is left of the request: its id and method.
	request *Request
	close   bool // the connection ends with the answer

	mu    sync.Mutex
	conn  net.Conn // set once, under mu
	woken bool     // since the last look; guarded by mu
	stop  bool     // guarded by mu
	over  bool     // the connection is not to be interrupted any more; guarded by mu
}

// Parked is the number of requests that wait.
func (s *Server) Parked() int {
	s.parked.mu.Lock()
	defer s.parked.mu.Unlock()
	return len(s.parked.all)
}

// park makes a request wait, once fasthttp has let go of its connection.
func (s *Server) park(c *fasthttp.RequestCtx, r *Request, p Park) {
	w := &parkedRequest{Park: p, s: s, tenant: r.lease.tenant, request: &Request{ID: r.ID, Method: r.Method, RawPath: r.RawPath, Remote: r.Remote, Headers: forwardedFor(r)},
		close: c.Request.Header.ConnectionClose() || !c.Request.Header.IsHTTP11()}
	if r.Body.left() != 0 || !s.parked.add(w) {
		p.End(false)
		s.finish(c, r, s.handler.Fail(r, Overloaded))
		return
	}
	w.unprotect = connlimit.Protect(c.Conn())
	c.HijackSetNoResponse(true)
	c.Hijack(func(conn net.Conn) {
		w.adopt(conn)
		w.Start(w.wake)
		go w.wait() // on a fresh stack, and without what this one holds
	})
}

func (p *parking) add(w *parkedRequest) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped || !p.places.Try(w.tenant, 1) {
		return false
	}
	p.all[w] = struct{}{}
	p.running.Add(1)
	return true
}

// remove forgets a request that is over. What is left of it must say so to
// running.
func (p *parking) remove(w *parkedRequest) {
	w.unprotect()
	p.places.Release(w.tenant, 1)
	p.mu.Lock()
	delete(p.all, w)
	p.mu.Unlock()
}

// stop has all that wait answer now.
func (p *parking) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	for w := range p.all {
		w.interrupt(true)
	}
}

// wait waits until none is left, but no longer than most; it reports whether
// none is. None may be added any more.
func (p *parking) wait(most time.Duration) bool {
	left := make(chan struct{})
	go func() {
		p.running.Wait()
		close(left)
	}()
	select {
	case <-left:
		return true
	case <-time.After(most):
		return false
	}
}

// adopt takes the connection over, with what fasthttp has read of the next
// request.
func (w *parkedRequest) adopt(conn net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conn = conn
	if inner, ok := conn.(interface{ UnsafeConn() net.Conn }); ok {
		w.conn = inner.UnsafeConn()
	}
	if w.conn.SetReadDeadline(past) != nil {
		return // the read that follows says so
	}
	for w.room() && w.read(conn) == nil { // ends with what is buffered
	}
	if r, ok := w.conn.(*resumed); ok {
		w.conn = r.Conn // which has waited before, and has nothing ahead of it now
	}
}

// room reports whether the client may send more before it is answered.
func (w *parkedRequest) room() bool { return len(w.ahead) < mostAhead }

// read takes a byte that the client sends ahead.
func (w *parkedRequest) read(conn net.Conn) error {
	n, err := conn.Read(w.one[:])
	w.ahead = append(w.ahead, w.one[:n]...)
	return err
}

func (w *parkedRequest) wake() { w.interrupt(false) }

func (w *parkedRequest) interrupt(stop bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.woken = true
	w.stop = w.stop || stop
	if w.conn != nil && !w.over {
		// A failure shows in the read.
		_ = w.conn.SetReadDeadline(past)
	}
}

// look reports what woke w, and otherwise sets the deadline of the next read.
func (w *parkedRequest) look() (woken, over bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	woken, over = w.woken, w.stop || !time.Now().Before(w.Until())
	w.woken = false
	if !woken && !over {
		_ = w.conn.SetReadDeadline(w.Until())
	}
	return woken, over
}

// wait waits until there is something to look for. It ends w if the client goes
// away, or does not wait for its answer.
func (w *parkedRequest) wait() {
	for {
		woken, over := w.look()
		if woken || over {
			go w.resume(over)
			return
		}
		if !w.room() {
			break
		}
		if err := w.read(w.conn); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	w.leave()
	w.End(true)
	w.give()
}

// resume looks for an answer and sends it, within a slot, or has w wait on.
func (w *parkedRequest) resume(over bool) {
	// Those who have a slot need no other, so the wait ends, and without an error.
	_ = w.s.slots.Acquire(context.Background(), w.tenant, 1)
	w.s.active.Add(1)
	ctx, cancel := context.WithCancel(fairshare.WithTenant(w.s.base, w.tenant))
	defer func() {
		cancel()
		w.s.active.Add(-1)
		w.s.slots.Release(w.tenant, 1)
	}()
	resp := w.s.call(w.request, func() *Response { return w.Resume(ctx, w.request, over) })
	if resp == nil && !over {
		go w.wait()
		return
	}
	w.leave()
	w.End(resp == nil)
	if resp == nil || !w.answer(resp) {
		w.give()
		return
	}
	next := &resumed{Conn: w.conn, ahead: w.ahead}
	w.s.conns.note(next, fasthttp.StateNew) // before the parking knows it no more
	w.s.parked.remove(w)
	go next.serve(w.s)
}

// leave has no wake touch the connection any more.
func (w *parkedRequest) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
}

// give ends w and its connection.
func (w *parkedRequest) give() {
	w.conn.Close()
	w.s.parked.remove(w)
	w.s.parked.running.Done()
}

// answer sends resp, and reports whether the connection goes on.
func (w *parkedRequest) answer(resp *Response) bool {
	var out fasthttp.Response
	out.SetStatusCode(resp.Status)
	out.Header.SetServer(w.s.app.Config().ServerHeader)
	for _, f := range resp.Header {
		out.Header.SetCanonical([]byte(f.Name), []byte(f.Value))
	}
	out.Header.SetNoDefaultContentType(true)
	out.SetBodyRaw(resp.Body)
	w.mu.Lock()
	last := w.close || w.stop
	w.mu.Unlock()
	if last {
		out.SetConnectionClose()
	}
	sent := int64(len(resp.Body))
	err := errors.Join(w.conn.SetReadDeadline(time.Time{}), w.conn.SetWriteDeadline(time.Now().Add(w.s.cfg.StallTimeout)))
	if err == nil {
		buf := bufio.NewWriter(w.conn)
		err = errors.Join(out.Write(buf), buf.Flush())
	}
	if err != nil {
		sent = 0
	}
	if resp.Done != nil {
		resp.Done(sent, err)
	}
	return err == nil && !last
}

// resumed is a connection after a wait, with what was read ahead of it.
type resumed struct {
	net.Conn
	ahead []byte
}

// NetConn returns the wrapped connection.
func (c *resumed) NetConn() net.Conn { return c.Conn }

// Read implements net.Conn.
func (c *resumed) Read(p []byte) (int, error) {
	if len(c.ahead) > 0 {
		n := copy(p, c.ahead)
		c.ahead = c.ahead[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// serve has fasthttp serve the connection once its next request comes. fasthttp
// takes it for a new one, whose first request it awaits less patiently than the
// next request of a connection that is kept alive, and with a buffer; and it
// answers one that does not come: a client that sends it late might take that
// answer for its own.
func (c *resumed) serve(s *Server) {
	defer s.parked.running.Done()
	if !c.await(s.cfg.IdleTimeout) {
		c.Close()
		s.conns.note(c, fasthttp.StateClosed)
		return
	}
	// Its errors are the connection's, which is over then.
	_ = s.app.Server().ServeConn(c)
}

// await waits for the first byte of a request.
func (c *resumed) await(idle time.Duration) bool {
	if len(c.ahead) > 0 {
		return true
	}
	if c.SetReadDeadline(time.Now().Add(idle)) != nil {
		return false
	}
	first := make([]byte, 1)
	n, _ := c.Conn.Read(first) // however it fails, there is no request
	c.ahead = first[:n]
	return n > 0
}

// forwardedFor copies the headers from which the error log takes a proxied client's address.
func forwardedFor(r *Request) (headers []Field) {
	for _, f := range r.Headers {
		if strings.EqualFold(f.Name, fasthttp.HeaderXForwardedFor) {
			headers = append(headers, Field{Name: fasthttp.HeaderXForwardedFor, Value: strings.Clone(f.Value)})
		}
	}
	return headers
}
