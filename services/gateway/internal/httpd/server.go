package httpd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofiber/fiber/v2"
	"github.com/valyala/fasthttp"
	"golang.org/x/crypto/acme"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/internal/httpdeadline"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// keepBytes is how much of an unread body fasthttp reads away to keep the
// connection.
const keepBytes = 256 << 10

// aheadBytes is how much of a body fasthttp may read before the handler runs.
// What stalls or ends within it would be no request at all instead of an
// operation that failed, so it is the least that fasthttp takes.
const aheadBytes = 1

// bigBody is from how many bytes on a body is sent as a stream: what it takes
// until the client has it all is worth a slot, and a deadline that moves along.
const bigBody = 64 << 10

// proxyStallFactor extends the stall timeout of responses to a proxy, which reads in bursts of
// megabytes however steadily its client reads. A client gains nothing by posing as a proxy, because
// it could as well read slowly.
const proxyStallFactor = 10

// firstRequestGrace is how long a stopping server waits for the first request on a connection. A balancer
// that has just connected cannot tell whether a closed connection has carried its request.
const firstRequestGrace = 500 * time.Millisecond

// Server serves one API on one listener.
type Server struct {
	cfg     Config
	handler Handler
	log     *slog.Logger

	app     *fiber.App
	methods []string
	// slots has one unit for each admitted request, documents one for each byte of
	// a large body in memory.
	slots, documents *fairshare.Pool
	// downloads has one unit for each request that has given up its slot in BeginDownload.
	downloads *fairshare.Pool
	copies    sync.Pool
	conns     connTable
	// base is the parent of every request's context; Serve sets it before it
	// accepts.
	base context.Context
	// active counts requests whose response is not finished.
	active atomic.Int64
	parked parking
	// longest is the longest response that fasthttp sends: see long.
	longest int64
	// unusedGrace is firstRequestGrace, except in tests.
	unusedGrace time.Duration
}

// writeBytes holds the head of a response together with a small object, so that
// both leave in one system call.
const writeBytes = 16 << 10

// New makes a server for h.
func New(cfg Config, h Handler, log *slog.Logger) *Server {
	cfg = cfg.withDefaults()
	s := &Server{
		cfg: cfg, handler: h, log: log,
		slots: fairshare.PerTenant(int64(cfg.MaxRequests)), documents: fairshare.New(documentBytes),
		// A download needs up to two descriptors: its socket and a spool file.
		downloads: fairshare.PerTenant(int64(min(uint64(cfg.MaxDownloads), connlimit.MaxOpenFiles()/6))),
		parked:    parking{places: fairshare.PerTenant(int64(cfg.MaxParked)), all: map[*parkedRequest]struct{}{}},
		conns:     connTable{used: map[net.Conn]bool{}},
		methods:   slices.Concat(fiber.DefaultMethods, cfg.Methods), longest: math.MaxInt, unusedGrace: firstRequestGrace,
	}
	s.copies.New = func() any { return new([copyBytes]byte) }
	s.app = fiber.New(fiber.Config{
		ServerHeader:                 "Hangar",
		StrictRouting:                true,
		CaseSensitive:                true,
		StreamRequestBody:            true,
		DisablePreParseMultipartForm: true,
		DisableDefaultContentType:    true,
		DisableStartupMessage:        true,
		EnableTrustedProxyCheck:      true,
		BodyLimit:                    aheadBytes,
		ReadBufferSize:               cfg.HeaderBytes,
		WriteBufferSize:              writeBytes,
		ReadTimeout:                  cfg.HeaderTimeout,
		WriteTimeout:                 cfg.StallTimeout,
		IdleTimeout:                  cfg.IdleTimeout,
		RequestMethods:               s.methods,
	})
	s.app.Use(func(c *fiber.Ctx) error {
		s.serve(c.Context())
		return nil
	})
	routed := s.app.Handler()
	srv := s.app.Server()
	srv.Handler = func(c *fasthttp.RequestCtx) {
		defer s.survive(c)
		switch {
		case continued(c.Request.Header.RawHeaders()):
			s.reject(c, Malformed)
		case !slices.Contains(s.methods, string(c.Method())): // Fiber answers those itself, in plain text
			s.reject(c, MethodUnknown)
		default:
			routed(c)
		}
	}
	srv.ErrorHandler = s.refuse
	srv.ExpectHandler = s.expect
	srv.ConnState = s.conns.note
	srv.KeepHijackedConns = true // those of parked requests: see park
	// A tls-alpn-01 validation ends with its handshake. A trusted proxy passes it through unseen, so it
	// must carry no request.
	srv.NextProto(acme.ALPNProto, func(net.Conn) error { return nil })
	httpdeadline.Renew(srv, cfg.StallTimeout)
	return s
}

// reject answers what is not let through to the handler.
func (s *Server) reject(c *fasthttp.RequestCtx, p Problem) {
	r := newRequest(c)
	closeGently(c.Conn(), true)
	s.write(c, r, s.handler.Fail(r, p))
	c.SetConnectionClose()
}

// continued reports whether a header line goes on in the next one. That form is
// obsolete, and what stands before this server may not know it: the two would
// see other headers.
func continued(raw []byte) bool {
	return bytes.Contains(raw, []byte("\n ")) || bytes.Contains(raw, []byte("\n\t"))
}

// Serve accepts connections from ln until ctx ends. It then lets requests under
// way finish for the configured grace, closes what is left, and returns.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	base, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	s.base = base
	ln = newListener(connlimit.Listener(ln, s.cfg.MaxIdleConns), s.log)
	if s.cfg.TLS != nil {
		ln = certificate.Listener(ln, s.cfg.TLS)
	}
	failed := make(chan error, 1)
	go func() { failed <- s.app.Listener(ln) }()
	select {
	case err := <-failed:
		return fmt.Errorf("serve %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	// Shutdown would wait for connections that never sent a request, and for
	// those that wait.
	s.parked.stop()
	s.conns.refuseNew()
	unused := time.AfterFunc(s.unusedGrace, s.conns.closeUnused)
	defer unused.Stop()
	grace := time.Now().Add(s.cfg.Grace)
	err := s.app.ShutdownWithTimeout(s.cfg.Grace)
	_ = ln.Close() // Shutdown does nothing if the app does not accept yet; else it is closed already
	// Those that waited hold no connection of fasthttp's.
	if !s.parked.wait(time.Until(grace)) {
		err = errors.Join(err, context.DeadlineExceeded)
	}
	cancel()
	s.conns.closeAll()
	s.parked.running.Wait()
	if errors.Is(err, context.DeadlineExceeded) {
		s.log.Warn("closed connections whose requests had not finished", "after", s.cfg.Grace)
		err = nil
	}
	return errors.Join(err, <-failed)
}

// Active is the number of requests under way.
func (s *Server) Active() int64 { return s.active.Load() }

// serve runs the handler for one request.
func (s *Server) serve(c *fasthttp.RequestCtx) {
	r := newRequest(c)
	s.attachBody(c, r)
	r.lease = &lease{s: s, conn: c.Conn()}
	s.active.Add(1)
	ctx, cancel := context.WithCancel(s.base)
	// Called once: here, or by the one Close of the stream.
	release := func() {
		cancel()
		s.active.Add(-1)
		r.lease.release()
	}
	// While the response is sent, a failing write shows that the client is gone.
	watch := watchDisconnect(c.Conn(), c.Time(), cancel)
	resp := s.call(r, func() *Response { return s.handler.Serve(ctx, r) })
	watch.stop()
	if resp.Park != nil {
		release()
		s.park(c, r, resp.Park)
		return
	}
	if len(resp.Body) >= bigBody {
		resp.Stream, resp.Length, resp.Body = io.NopCloser(bytes.NewReader(resp.Body)), int64(len(resp.Body)), nil
	}
	if resp.Stream == nil || r.Method == fasthttp.MethodHead {
		release()
	} else {
		done := resp.Done
		resp.Done = func(sent int64, err error) {
			if done != nil {
				done(sent, err)
			}
			release()
		}
	}
	s.finish(c, r, resp)
}

// call runs the handler and turns a panic into an answer.
func (s *Server) call(r *Request, serve func() *Response) (resp *Response) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("request panicked", "request", r.ID, "panic", p, "stack", string(debug.Stack()))
			resp = s.handler.Fail(r, Panicked)
		}
	}()
	return serve()
}

// survive makes a panic outside the handler the end of one connection, not of
// the process.
func (s *Server) survive(c *fasthttp.RequestCtx) {
	p := recover()
	if p == nil {
		return
	}
	s.log.Error("connection panicked", "remote", c.RemoteAddr(), "panic", p, "stack", string(debug.Stack()))
	c.Response.Reset()
	c.SetConnectionClose()
	r := &Request{Method: fasthttp.MethodGet, RawPath: "/"}
	s.write(c, r, s.handler.Fail(r, Panicked))
}

func (s *Server) attachBody(c *fasthttp.RequestCtx, r *Request) {
	src := c.RequestBodyStream()
	if src == nil {
		return
	}
	r.Body = &Body{src: src, want: r.ContentLength, deadline: deadline{conn: c.Conn(), stall: s.cfg.StallTimeout}}
	if r.Body.want == 0 {
		r.Body.err = io.EOF
	}
}

// finish sees to what is left of the request's body, then writes the response.
// Bytes left unread must not be taken for the next request, and a client that
// is still sending must get to see the answer. fasthttp reads a few away after the
// answer; one that takes long may outlast the deadline for that.
func (s *Server) finish(c *fasthttp.RequestCtx, r *Request, resp *Response) {
	if left := r.Body.left(); left < 0 || left > keepBytes || left > 0 && resp.Stream != nil {
		closeGently(c.Conn(), true)
		c.SetConnectionClose()
	}
	s.write(c, r, resp)
}

// write hands resp to fasthttp, which sends it after the handler returned.
func (s *Server) write(c *fasthttp.RequestCtx, r *Request, resp *Response) {
	out := &c.Response
	out.SetStatusCode(resp.Status)
	for _, f := range resp.Header {
		out.Header.SetCanonical([]byte(f.Name), []byte(f.Value))
	}
	switch {
	case r.Method == fasthttp.MethodHead:
		out.SkipBody = true
		if length := max(resp.Length, int64(len(resp.Body))); length > s.longest {
			s.sendHuge(c, length, nil)
		} else {
			out.Header.SetContentLength(int(length))
		}
		resp.close()
	case resp.Stream != nil:
		done, moving := resp.Done, deadline{conn: c.Conn(), stall: s.cfg.StallTimeout}
		if r.Header(fasthttp.HeaderXForwardedFor) != "" {
			moving.stall *= proxyStallFactor
		}
		if done == nil {
			done = func(int64, error) {}
		}
		if resp.Length < 0 {
			out.SetBodyStream(&chunkedBody{src: resp.Stream, done: done, deadline: moving}, -1)
			return
		}
		body := &stream{src: resp.Stream, left: resp.Length, lease: r.lease, copies: &s.copies, done: done, deadline: moving, busy: s.Active() > busyRequests}
		if resp.Length > s.longest {
			s.sendHuge(c, resp.Length, body)
			return
		}
		out.SetBodyStream(body, int(resp.Length))
	default:
		out.SetBodyRaw(resp.Body)
		resp.close()
	}
}

// close ends a response that is not streamed.
func (r *Response) close() {
	if r.Stream != nil {
		r.Stream.Close()
	}
	if r.Done != nil {
		r.Done(int64(len(r.Body)), nil)
	}
}

// expect answers for fasthttp whether a client that waits may send its body.
func (s *Server) expect(c *fasthttp.RequestCtx) (status int) {
	status = fasthttp.StatusInternalServerError //nolint:wastedassign // a panic leaves it so
	defer s.survive(c)
	if continued(c.Request.Header.RawHeaders()) {
		s.reject(c, Malformed)
		return fasthttp.StatusBadRequest
	}
	r := newRequest(c)
	if resp := s.handler.Expect(s.base, r); resp != nil {
		// Some clients ask and do not wait.
		closeGently(c.Conn(), true)
		s.write(c, r, resp)
		return resp.Status
	}
	return fasthttp.StatusContinue
}

// refuse answers for fasthttp what it could not parse. The connection closes.
func (s *Server) refuse(c *fasthttp.RequestCtx, err error) {
	p := Malformed
	var tooLarge *fasthttp.ErrSmallBuffer
	switch {
	case errors.As(err, &tooLarge):
		p = HeadersTooLarge
	case errors.Is(err, os.ErrDeadlineExceeded):
		p = Stalled
	case err == io.ErrUnexpectedEOF: //nolint:errorlint // bare only where the first byte of a body is read
		p = Truncated
	}
	c.Request.Reset()
	r := newRequest(c)
	s.write(c, r, s.handler.Fail(r, p))
}
