package rpc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

const (
	// maxStreams limits the concurrent requests from this process to one endpoint. Further requests
	// wait.
	maxStreams = 32
	// inviteTimeout bounds the setup of a direct connection: the request for an invitation over NATS,
	// and the first connection attempt.
	inviteTimeout = 10 * time.Second
	// firstWait is how long requests wait for the first attempt at a direct connection before they
	// fall back to NATS. Waiting keeps unnecessary bulk traffic off NATS.
	firstWait = time.Second
	// renewalWait replaces firstWait if an endpoint was reached directly before, but the credential
	// for direct connections (the invitation) has expired.
	renewalWait = 5 * time.Second
	// A request with a payload of at least largePayloadBytes does not fall back to NATS while the
	// node has yet to answer the request for a direct connection.
	largePayloadBytes = 256 << 10
	// The bounds of the exponential backoff between attempts to reach an endpoint directly.
	firstPause, lastPause = time.Second, 2 * time.Minute
)

var errStalled = fault.New(fault.Indeterminate, "the node neither accepts data nor answers")

// Way reports how bulk requests reach one node. If the field Why is empty, the requests use a
// direct connection. If the requests use NATS, the field Why gives the reason.
type Way struct {
	To  object.NodeID `json:"to"`
	Why string        `json:"why,omitempty"`
}

// outlets holds the client-side state of direct connections, for each remote endpoint and kind of
// request.
type outlets struct {
	mu     sync.Mutex
	to     map[outletKey]*outlet // guarded by mu
	closed bool                  // guarded by mu
}

type outletKey struct {
	node             object.NodeID
	subject, purpose string
}

// outlet is the client side of the direct connections to one endpoint. Requests use NATS until the
// outlet has obtained an invitation (an address and a temporary credential) and has connected with
// it.
type outlet struct {
	conn    *Conn
	node    object.NodeID
	subject string
	slots   chan struct{} // semaphore for the requests in flight
	purpose string        // value of inviteHeader

	mu          sync.Mutex
	tried       chan struct{} // closed after the first attempt, replaced when the invitation expires; guarded by mu
	wait        time.Duration // how long requests wait for the first connection attempt; guarded by mu
	idle        []*stream.Conn
	pipe        *pipeline          // carries small requests, may be nil; guarded by mu
	invitation  *stream.Invitation // nil while requests use NATS; guarded by mu
	invitedAt   time.Time          // when the invitation was requested; guarded by mu
	nextRefresh time.Time          // when to request the next invitation; guarded by mu
	failures    int                // consecutive failures; guarded by mu
	refreshing  bool               // refresh is running; guarded by mu
	// inviting is true while the node has not answered the request for an invitation; guarded by mu.
	inviting    bool
	fallbackErr error // why requests use NATS; guarded by mu
	closed      bool  // connections are closed instead of pooled; guarded by mu
}

// bulkOutlet returns the direct-connection client for bulk requests to the single node of t.
func (c *Conn) bulkOutlet(t Target) *outlet {
	return c.outletFor(t.Nodes[0], t.Subject, forBulk)
}

// outletFor returns the direct-connection client for a node's subject and a kind of request, and
// creates the client on first use.
func (c *Conn) outletFor(n object.NodeID, subject, purpose string) *outlet {
	to := outletKey{n, subject, purpose}
	c.outlets.mu.Lock()
	defer c.outlets.mu.Unlock()
	o := c.outlets.to[to]
	if o == nil {
		o = &outlet{conn: c, node: to.node, subject: to.subject, slots: make(chan struct{}, maxStreams), tried: make(chan struct{}),
			wait: firstWait, purpose: purpose}
		if c.outlets.to == nil {
			c.outlets.to = make(map[outletKey]*outlet)
		}
		c.outlets.to[to] = o
	}
	return o
}

// Ways reports for each node whether requests travel directly or over NATS. A node is omitted until
// an attempt at a direct connection has finished.
func (c *Conn) Ways() (ways []Way) {
	c.outlets.mu.Lock()
	defer c.outlets.mu.Unlock()

	for _, o := range c.outlets.to {
		o.mu.Lock()
		direct, why := o.invitation != nil, o.fallbackErr
		o.mu.Unlock()
		switch {
		case direct:
			ways = append(ways, Way{To: o.node})
		case why != nil:
			ways = append(ways, Way{To: o.node, Why: why.Error()})
		}
	}

	// Keep one entry per node, and prefer an entry that gives the reason for a fallback to NATS.
	slices.SortFunc(ways, func(a, b Way) int {
		return cmp.Or(slices.Compare(a.To[:], b.To[:]), cmp.Compare(len(b.Why), len(a.Why)))
	})
	return slices.CompactFunc(ways, func(a, b Way) bool { return a.To == b.To })
}

// awaitDirect is like the method `usable`, but waits for the first connection attempt to finish. A
// time limit of 0 selects the default wait.
func (o *outlet) awaitDirect(ctx context.Context, limit time.Duration) bool {
	if o.usable() {
		return true
	}
	o.mu.Lock()
	tried := o.tried
	wait := cmp.Or(limit, o.wait)
	o.mu.Unlock()
	patience.Doze(ctx, wait, tried)
	return o.usable()
}

// awaitInvitation extends awaitDirect for large payloads: if the node has not yet answered the
// request for a direct connection, awaitInvitation waits for that attempt to finish. A node that
// does not answer is hung or has a congested link, so sending a block over NATS would only waste
// bandwidth.
func (o *outlet) awaitInvitation(ctx context.Context) bool {
	o.mu.Lock()
	tried, inviting := o.tried, o.inviting
	o.mu.Unlock()
	if !inviting {
		return false
	}
	select {
	case <-tried:
	case <-ctx.Done():
	}
	return o.usable()
}

// usable reports whether requests can use a direct connection. If the connection's credential (the
// invitation) is due for renewal, the renewal starts in the background.
func (o *outlet) usable() bool {
	o.mu.Lock()
	if o.invitation != nil && time.Since(o.invitedAt) > o.invitation.Lasts-min(inviteTimeout, o.invitation.Lasts/10) { // about to expire after minutes without a request
		o.invitation = nil
		o.tried = make(chan struct{})
		o.wait = renewalWait
		o.nextRefresh = time.Time{}
	}

	due := !o.refreshing && time.Now().After(o.nextRefresh)
	o.refreshing = o.refreshing || due
	direct := o.invitation != nil
	o.mu.Unlock()

	if due {
		o.conn.background(o.refresh)
	}
	return direct
}

// background runs f in a goroutine that Close waits for. Once Close has begun, background returns
// false without running f.
func (c *Conn) background(f func()) bool {
	c.outlets.mu.Lock()
	defer c.outlets.mu.Unlock()
	if !c.outlets.closed {
		c.running.Go(f)
	}
	return !c.outlets.closed
}

// refresh requests an invitation (an address and a temporary credential) over NATS, and opens a
// direct connection with it.
func (o *outlet) refresh() {
	ctx, cancel := context.WithTimeout(o.conn.ctx, inviteTimeout)
	defer cancel()

	began := time.Now()
	o.setInviting(true)
	v, err := o.requestInvitation(ctx)
	o.setInviting(false)
	var s *stream.Conn
	if err == nil {
		s, err = o.dial(ctx, v, began)
	}

	o.mu.Lock()
	defer o.mu.Unlock()

	o.refreshing = false
	select {
	case <-o.tried:
	default:
		close(o.tried)
	}

	if err != nil {
		if o.invitation != nil && time.Since(o.invitedAt) < o.invitation.Lasts-2*inviteTimeout {
			o.nextRefresh = time.Now().Add(inviteTimeout) // the link may be congested; the old invitation is still valid
			return
		}
		o.fallBack(err)
		return
	}

	o.invitation, o.invitedAt, o.nextRefresh, o.fallbackErr = &v, began, began.Add(v.Lasts/2), nil
	switch {
	case o.closed:
		s.End()
	case o.purpose == forPipeline:
		o.startPipeline(s)
	default:
		o.idle = append(o.idle, s)
	}
}

func (o *outlet) setInviting(is bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inviting = is
}

// fallBack sends requests over NATS because of err, and schedules the next attempt at a direct
// connection. The caller holds mu.
func (o *outlet) fallBack(err error) {
	o.invitation, o.fallbackErr = nil, err
	o.nextRefresh = time.Now()
	if o.failures > 0 { // the first failure is retried at once
		o.nextRefresh = o.nextRefresh.Add(patience.BackoffDelay(firstPause, lastPause, o.failures-1))
	}
	o.failures++
}

// requestInvitation asks on the endpoint's NATS subject for the address and the credential for
// direct connections.
func (o *outlet) requestInvitation(ctx context.Context) (v stream.Invitation, err error) {
	c := o.conn
	p, reply, err := c.mux.open(ctx, []object.NodeID{o.node})
	if err != nil {
		return v, err
	}
	defer c.mux.close(p)

	err = c.nc.PublishMsg(&nats.Msg{
		Subject: o.subject, Reply: reply, Header: nats.Header{inviteHeader: {o.purpose}}, Data: appendRequest(nil, inviteTimeout, Message{}),
	})
	if err != nil {
		return v, err
	}

	select {
	case a := <-p.answers:
		if a.Err != nil {
			return v, a.Err
		}
		err := json.Unmarshal(a.Head, &v)
		return v, err
	case <-ctx.Done():
		return v, fault.New(fault.Unavailable, "it does not answer")
	}
}

// call sends a request on a direct connection and returns the answer. The second result is false if
// the caller has to use NATS instead. If a.Again is set, the node may have received the request
// despite the fallback.
func (o *outlet) call(ctx context.Context, t Target, m Message) (a Answer, carried bool) {
	select {
	case o.slots <- struct{}{}:
	case <-ctx.Done():
		return Answer{From: o.node, Err: ctx.Err()}, true
	}
	defer func() { <-o.slots }()

	again := false
	for {
		s, fresh, err := o.acquire(ctx, t)
		if s == nil && err == nil {
			return Answer{Again: again}, false
		}
		if err == nil {
			a, err = o.exchange(ctx, s, t, m)
		}
		if err == nil {
			o.release(s)
			a.Again = again
			return a, true
		}

		if s != nil {
			again = true
			s.End()
		}
		if ctx.Err() != nil {
			return Answer{From: o.node, Err: ctx.Err()}, true
		}
		if errors.Is(err, errStalled) {
			return Answer{From: o.node, Err: errStalled}, true
		}

		o.closeIdle()
		if fresh {
			o.mu.Lock()
			o.fallBack(err)
			o.mu.Unlock()
			return Answer{Again: again}, false
		}
		// The node may have closed the idle connection. Retry on a new connection.
	}
}

// acquire returns an idle connection, or dials a new connection. Both the connection and the error
// are nil if there is no credential (invitation) for direct connections.
func (o *outlet) acquire(ctx context.Context, t Target) (s *stream.Conn, fresh bool, err error) {
	o.mu.Lock()
	v, invitedAt := o.invitation, o.invitedAt
	for len(o.idle) > 0 {
		last := len(o.idle) - 1
		s, o.idle = o.idle[last], o.idle[:last]
		if time.Until(s.Until) > inviteTimeout {
			o.mu.Unlock()
			return s, false, nil
		}
		s.End()
	}
	o.mu.Unlock()
	if v == nil {
		return nil, false, nil
	}

	timeout := dialTimeout
	if t.Silence > 0 {
		timeout = min(t.Silence, inviteTimeout) // the handshake queues behind other traffic on the link
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if s, err = o.dial(ctx, *v, invitedAt); err == nil {
		t.moved()
	}
	return s, true, err
}

// release returns a connection to the idle pool.
func (o *outlet) release(s *stream.Conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failures = 0
	if o.closed {
		s.End()
		return
	}
	o.idle = append(o.idle, s)
}

func (o *outlet) closeIdle() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.idle {
		s.End()
	}
	o.idle = nil
}

// budget returns the time that the node may spend on a request.
func budget(ctx context.Context, t Target) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return t.Silence
}

// exchange sends a request and waits for the answer. The exchange fails when ctx ends or, if ctx
// has no deadline, after t.Silence without progress.
func (o *outlet) exchange(ctx context.Context, s *stream.Conn, t Target, m Message) (a Answer, err error) {
	deadline, bounded := ctx.Deadline() // the zero time means no deadline
	if err := s.SetDeadline(deadline); err != nil {
		return a, err
	}
	if !bounded {
		w := newWatchdog(s, t)
		defer func() {
			if w.stop() {
				err = errStalled
			}
		}()
	}

	interrupted := context.AfterFunc(ctx, s.Abort)
	defer func() {
		if !interrupted() && err == nil {
			err = ctx.Err() // s.Abort has closed the connection
		}
	}()

	err = s.Send(stream.Frame{Trace: trail(ctx), Budget: budget(ctx, t), Head: m.Head, Payload: m.Payload})
	if err != nil {
		return a, err
	}

	f, n, err := s.Receive()
	if err != nil {
		return a, err
	}

	a.From = o.node
	a.Head = f.Head
	a.FromFile = s.FromFile()
	if n > 0 {
		a.Payload = o.conn.buffers.Get(n)
		if err := s.ReceivePayload(a.Payload); err != nil {
			o.conn.buffers.Put(a.Payload)
			return Answer{}, err
		}
	}

	if f.Status != 0 {
		a.Message, a.Err = Message{}, told(f.Status, a.Message)
	}
	return a, nil
}

// close shuts down all direct-connection clients and closes their idle connections.
func (x *outlets) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	for _, o := range x.to {
		o.mu.Lock()
		o.closed = true
		o.mu.Unlock()
		o.closeIdle()
	}
}
