package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
)

// Options say how to connect and how much work to accept.
type Options struct {
	// URL of the NATS servers, comma separated, the one to prefer first: the
	// others are used while it is away. Unused with InProcess.
	URL string
	// InProcess, when set, is an embedded server to talk to without a socket.
	InProcess nats.InProcessConnProvider
	// Dial, unless nil, makes all connections to other processes, to NATS servers and past
	// them: addresses of URL and of Inlet.Announce mean what it takes them for.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Name is shown in the NATS server's list of connections.
	Name string
	// User and Password, or Token, when the NATS server asks for them.
	User, Password, Token string
	// Fresh, when set, is asked for the password at each connection, as it may
	// have been changed meanwhile.
	Fresh func() string
	// TLSCA is a file of root certificates to trust; TLSCert and TLSKey are
	// the files of a client certificate. Empty means none.
	TLSCA, TLSCert, TLSKey string
	// InboxPrefix of the subject that answers arrive on; "_INBOX" by default, and
	// that is how it must begin. Give each NATS user its own so that permissions can keep them apart.
	InboxPrefix string

	// Node is who answers: the id of the node this connection serves.
	Node object.NodeID
	// Lane, when set, connects this Conn with the others of the process that
	// have the same Lane, past the broker.
	Lane *Lane
	// Detached keeps callers on the Lane from waiting for this node's handlers, which may hang in a
	// system call on one of the process's disks. It costs a copy of each request.
	Detached bool

	// Workers is how many requests are handled at once; 256 by default.
	Workers int
	// Queue is how many more may wait for a worker; 1024 by default.
	Queue int
	// QueueBytes bounds the memory of requests received and not yet answered;
	// 256 MiB by default, and 40 MiB if Detached.
	QueueBytes int64
	// Timeout is the deadline of requests whose ctx has none; 10 s by default.
	Timeout time.Duration

	// Buffers is where memory for what travels past NATS comes from; it is made anew
	// each time by default.
	Buffers Buffers

	// Tracer makes spans for handled requests; nil makes none.
	Tracer trace.TracerProvider
	// Observe, unless nil, is asked once for each operation that is served, such
	// as "meta.row", and what it returns is told of each request: how long it
	// took with its wait for a worker, and how it failed.
	Observe func(operation string) func(took time.Duration, err error)
	// ObserveContext, unless nil, replaces Observe. The context carries the caller's span.
	ObserveContext func(operation string) func(ctx context.Context, took time.Duration, err error)
	// Logger gets panics of handlers and changes of the connection;
	// slog.Default() when nil.
	Logger *slog.Logger
}

func (o *Options) setDefaults() {
	o.Workers = cmp.Or(o.Workers, 256)
	o.Queue = cmp.Or(o.Queue, 1024)
	if o.QueueBytes == 0 {
		if o.QueueBytes = 256 << 20; o.Detached {
			o.QueueBytes = 40 << 20
		}
	}
	o.Timeout = cmp.Or(o.Timeout, 10*time.Second)
	if o.Observe == nil {
		o.Observe = func(string) func(time.Duration, error) { return func(time.Duration, error) {} }
	}
	if o.ObserveContext == nil {
		o.ObserveContext = func(operation string) func(context.Context, time.Duration, error) {
			observe := o.Observe(operation)
			return func(_ context.Context, took time.Duration, err error) { observe(took, err) }
		}
	}
	o.Logger = cmp.Or(o.Logger, slog.Default())
	if o.Buffers == nil {
		o.Buffers = heapBuffers{}
	}
}

// Conn is a process's connection to NATS. It implements Caller and Server.
//
// While disconnected it reconnects for ever; requests made meanwhile fail at
// once as Unavailable, and those that were waiting for answers as
// Indeterminate. Subscriptions come back with the connection. It goes back to
// the first server of Options.URL some time after that one came back, between
// requests.
type Conn struct {
	nc       *nats.Conn
	home     *home
	dialer   *dialer
	node     object.NodeID
	lane     *Lane
	detached bool
	dial     func(ctx context.Context, addr string) (net.Conn, error) // nil: as TCP does
	timeout  time.Duration
	tracer   trace.Tracer // nil when not tracing
	observe  func(operation string) func(context.Context, time.Duration, error)
	log      *slog.Logger

	mux  mux
	work *limiter

	buffers Buffers
	inlet   atomic.Pointer[inlet] // nil: only NATS leads here
	outlets outlets
	direct  directConns

	// requests carries what arrived from NATS to the dispatcher; a nil asks it
	// to say on drained that all before it are with their handlers.
	requests  chan *nats.Msg
	drained   chan struct{}
	mu        sync.RWMutex
	endpoints map[string]*endpoint // guarded by mu
	closing   bool                 // guarded by mu

	reconnectMu sync.Mutex
	reconnected map[*func()]struct{} // guarded by reconnectMu

	ctx     context.Context // of all handlers; ends with Close
	cancel  context.CancelFunc
	closed  sync.Once
	running sync.WaitGroup // the dispatcher, goHome and monitorServer

	unconfirmed atomic.Bool // NATS did not confirm the latest subscriptions

	joined atomic.Int64 // when the server should have taken in all subjects after a reconnection, in Unix ns
	pinged atomic.Int64 // when monitorServer sent its unanswered ping, in Unix ns; 0 if there is none

	// hedgeAfter is defaultHedgeAfter, except in tests.
	hedgeAfter time.Duration
}

var (
	_ Caller = (*Conn)(nil)
	_ Server = (*Conn)(nil)
)

// Connect dials NATS and keeps trying until the connection stands or ctx ends;
// without a deadline in ctx it gives up after 15 seconds. Credentials that are
// refused fail at once.
func Connect(ctx context.Context, o Options) (*Conn, error) {
	o.setDefaults()
	c := &Conn{
		hedgeAfter: defaultHedgeAfter, node: o.Node, lane: o.Lane, detached: o.Detached, dial: o.Dial, timeout: o.Timeout, log: o.Logger, observe: o.ObserveContext,
		buffers:   o.Buffers,
		work:      newLimiter(o.Workers, o.Queue, o.QueueBytes),
		requests:  make(chan *nats.Msg, o.Queue+o.Workers),
		drained:   make(chan struct{}),
		endpoints: make(map[string]*endpoint),
	}
	if o.Tracer != nil {
		c.tracer = newNodeTracer(o.Tracer, o.Node)
	}
	ctx, cancel := c.bound(ctx, 15*time.Second)
	defer cancel()
	if o.InboxPrefix != "" && !strings.HasPrefix(o.InboxPrefix, inboxes) {
		return nil, fmt.Errorf("the inbox prefix %q does not begin with %s", o.InboxPrefix, inboxes)
	}
	h := newHome(o.URL)
	if o.InProcess != nil {
		h = newHome("")
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.dialer = &dialer{ctx: c.ctx, dial: o.Dial}
	nc, err := dial(ctx, o.URL, c.natsOptions(o, h))
	if err != nil {
		c.cancel()
		return nil, fmt.Errorf("connecting to NATS at %s: %w", place(o), err)
	}
	c.nc, c.home = nc, h
	h.connected(nc.ConnectedUrl())
	if err := c.mux.listen(nc); err != nil {
		c.cancel()
		nc.Close()
		return nil, fmt.Errorf("listening for answers: %w", err)
	}
	if nc.MaxPayload() < MaxMessageBytes+answerPrefix {
		c.log.Warn("NATS max_payload is smaller than the largest message of Hangar: large blocks will fail",
			"max_payload", nc.MaxPayload(), "needed", MaxMessageBytes+answerPrefix)
	}
	c.dialer.established.Store(true)
	c.running.Go(c.dispatch)
	c.running.Go(func() { h.goHome(c.ctx, nc, &c.mux) })
	if o.InProcess == nil {
		c.running.Go(func() { c.monitorServer(c.ctx) })
	}
	return c, nil
}

func place(o Options) string {
	if o.InProcess != nil {
		return "this process"
	}
	return o.URL
}

// dial retries what may pass: a server that is not there yet.
func dial(ctx context.Context, url string, opts []nats.Option) (*nats.Conn, error) {
	retry := patience.Retry{Delay: 200 * time.Millisecond, If: func(err error) bool {
		return !errors.Is(err, nats.ErrAuthorization) && !errors.Is(err, nats.ErrAuthExpired)
	}}
	return patience.RetryValue(ctx, retry, func() (*nats.Conn, error) { return nats.Connect(url, opts...) })
}

func (c *Conn) natsOptions(o Options, h *home) []nats.Option {
	opts := []nats.Option{
		nats.Name(o.Name),
		nats.Timeout(dialTimeout),
		nats.MaxReconnects(-1),
		// Fail at once while disconnected: what is buffered is lost anyway.
		nats.ReconnectBufSize(-1),
		nats.IgnoreAuthErrorAbort(),
		// Notice a dead server within 15 s, not 4 min, should monitorServer not have done so.
		nats.PingInterval(5 * time.Second),
		nats.MaxPingsOutstanding(2),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			c.mux.failAll(errLost)
			if err != nil {
				c.log.Warn("lost the connection to NATS", "err", err)
			}
		}),
		nats.ReconnectHandler(func(nc *nats.Conn) {
			h.connected(nc.ConnectedUrl())
			c.recordResubscribe()
			c.log.Info("connected to NATS again", "url", nc.ConnectedUrlRedacted())
			c.tellReconnected()
		}),
		nats.ErrorHandler(func(_ *nats.Conn, sub *nats.Subscription, err error) {
			subject := ""
			if sub != nil {
				subject = sub.Subject
			}
			c.log.Error("NATS reports an error", "err", err, "subject", subject)
		}),
	}
	opts = append(opts, nats.DontRandomize(), c.dialer.serverOrder(h))
	if o.InProcess != nil {
		opts = append(opts, nats.InProcessServer(o.InProcess))
	} else {
		opts = append(opts, nats.SetCustomDialer(c.dialer), nats.SkipHostLookup(), nats.FlusherTimeout(-1)) // the dialer's connections have deadlines
	}
	if o.Dial != nil { // it cannot reach the addresses that servers announce
		opts = append(opts, nats.IgnoreDiscoveredServers())
	}
	if o.User != "" {
		opts = append(opts, nats.UserInfoHandler(func() (user, password string) {
			if o.Fresh != nil {
				return o.User, o.Fresh()
			}
			return o.User, o.Password
		}))
	}
	if o.Token != "" {
		opts = append(opts, nats.Token(o.Token))
	}
	if o.TLSCA != "" || o.TLSCert != "" {
		opts = append(opts, tlsFiles(o.TLSCA, o.TLSCert, o.TLSKey))
	}
	if o.InboxPrefix != "" {
		opts = append(opts, nats.CustomInboxPrefix(o.InboxPrefix))
	}
	return opts
}

// OnReconnect has f called after each reconnection, when messages may have been
// missed and subscriptions stand again, until stop is called. f must not block.
func (c *Conn) OnReconnect(f func()) (stop func()) {
	c.reconnectMu.Lock()
	defer c.reconnectMu.Unlock()
	if c.reconnected == nil {
		c.reconnected = map[*func()]struct{}{}
	}
	c.reconnected[&f] = struct{}{}
	return func() {
		c.reconnectMu.Lock()
		defer c.reconnectMu.Unlock()
		delete(c.reconnected, &f)
	}
}

func (c *Conn) tellReconnected() {
	c.reconnectMu.Lock()
	defer c.reconnectMu.Unlock()
	for f := range c.reconnected {
		(*f)()
	}
}

// NATS is the underlying connection, for JetStream and micro.
func (c *Conn) NATS() *nats.Conn { return c.nc }

// Node is the id this connection answers with.
func (c *Conn) Node() object.NodeID { return c.node }

// Drain stops taking requests, lets those in progress finish until ctx ends,
// sends their answers and closes.
func (c *Conn) Drain(ctx context.Context) error {
	defer c.Close()
	c.mu.Lock()
	if c.closing {
		c.mu.Unlock()
		return nil
	}
	c.closing = true
	for _, e := range c.endpoints {
		c.lane.remove(e)
		if e.sub != nil {
			// Fails only when the connection has gone, and then so has the subscription.
			_ = e.sub.Drain()
		}
	}
	c.mu.Unlock()
	if !c.nc.IsConnected() {
		return nil
	}
	// Once the server has answered, no more requests are on the way; once the
	// dispatcher has, each has its handler.
	if err := c.nc.FlushWithContext(ctx); err != nil {
		return fmt.Errorf("draining: %w", err)
	}
	select {
	case c.requests <- nil:
	case <-ctx.Done():
		return fmt.Errorf("draining: %w", ctx.Err())
	}
	select {
	case <-c.drained:
	case <-ctx.Done():
		return fmt.Errorf("draining: %w", ctx.Err())
	}
	select {
	case <-c.work.close():
	case <-ctx.Done():
		return fmt.Errorf("draining: %w", ctx.Err())
	}
	if err := c.nc.FlushWithContext(ctx); err != nil {
		return fmt.Errorf("sending the last answers: %w", err)
	}
	return nil
}

// Close ends the connection at once and waits for running handlers. It ends the
// ctx of those that serve NATS; those that a Lane called end with their
// caller's. Pending calls over NATS fail as Indeterminate. Idempotent.
func (c *Conn) Close() {
	c.closed.Do(func() {
		c.mu.Lock()
		c.closing = true
		for _, e := range c.endpoints {
			c.lane.remove(e)
		}
		c.mu.Unlock()
		c.outlets.close()
		c.cancel()
		if in := c.inlet.Load(); in != nil {
			in.Close()
		}
		c.nc.Close()
		c.mux.failAll(errLost)
		c.running.Wait()
		c.dialer.running.Wait()
		<-c.work.close()
	})
}

// minServerVersion is the first NATS version that supports batched gets, which are used to read the
// control state.
var minServerVersion = [2]int{2, 11}

// checkServerVersion rejects a NATS server older than minServerVersion. An older server would never
// answer reads of the control state.
func checkServerVersion(version string) error {
	major, rest, _ := strings.Cut(version, ".")
	minor, _, _ := strings.Cut(rest, ".")
	a, err := strconv.Atoi(major)
	b, minorErr := strconv.Atoi(minor)
	if err != nil || minorErr != nil || a > minServerVersion[0] || a == minServerVersion[0] && b >= minServerVersion[1] {
		return nil //nolint:nilerr // an unparsable version is a custom build
	}
	return fmt.Errorf("the NATS server is version %s, and Hangar needs %d.%d or newer: install that, or use hangar nats", version, minServerVersion[0], minServerVersion[1])
}
