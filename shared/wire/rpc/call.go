package rpc

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/span"
)

var (
	errLost   = fault.New(fault.Indeterminate, "the connection to NATS was lost before a response arrived")
	errNobody = fault.New(fault.Unavailable, "no node listens")
	// errNoAnswer has no kind, because it always accompanies context.DeadlineExceeded.
	errNoAnswer = errors.New("no answer through NATS")
)

// ErrNoWay is the answer to a request that had to go past NATS and could not. With
// Answer.Again, the request may have arrived before its connection ended.
var ErrNoWay = fault.New(fault.Indeterminate, "no direct connection leads to the node")

// MayBeLost reports whether NATS may have lost a request or its answer, although the node is healthy:
// this process was disconnected, or no answer came within Target.Bulk, as when the node's server hangs.
func MayBeLost(err error) bool {
	return errors.Is(err, errLost) || errors.Is(err, nats.ErrReconnectBufExceeded) || errors.Is(err, errNoAnswer)
}

// Gather implements Caller.
func (c *Conn) Gather(ctx context.Context, t Target, m Message, each func(Answer) (done bool)) error {
	if len(t.Nodes) == 0 {
		return fault.New(fault.Unavailable, "no node to ask")
	}
	return c.gather(ctx, t, m, each)
}

// Call implements Caller.
func (c *Conn) Call(ctx context.Context, t Target, m Message) (Message, error) {
	if err := ctx.Err(); err != nil {
		return Message{}, fault.Wrap(fault.KindOf(err), err, "nothing was sent")
	}
	var a Answer
	err := c.gather(ctx, t, m, func(got Answer) bool {
		a = got
		return true
	})
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return Message{}, fault.Wrap(fault.Indeterminate, err, "timed out waiting for a response")
	}
	if err != nil {
		return Message{}, err
	}
	return a.Message, a.Err
}

// Publish implements Caller.
func (c *Conn) Publish(ctx context.Context, subject string, m Message) {
	ctx, cancel := c.bound(ctx, c.timeout)
	defer cancel()
	if err := c.send(ctx, Target{Subject: subject}, "", m); err != nil {
		c.log.DebugContext(ctx, "a hint was not sent", "subject", subject, "err", err)
	}
}

// gather is Gather for any number of nodes; with none, the first answer of
// anyone counts.
func (c *Conn) gather(ctx context.Context, t Target, m Message, each func(Answer) bool) error {
	if t.Enough > 0 {
		t.spares = new(spares)
	}
	if !recording(ctx) {
		return c.timed(ctx, t, m, each)
	}
	ctx, s := span.StartCall(ctx, "ask "+spanName(t.Subject))
	var answered []object.NodeID
	err := c.timed(ctx, t, m, func(a Answer) bool {
		answered = append(answered, a.From)
		s.Event("answer", a.From.String(), a.Err)
		return each(a)
	})
	asked := t.spares.asked(t.Nodes)
	span.Asked(ctx, max(len(asked), 1))
	s.Int("hangar.asked", int64(max(len(asked), 1)))
	// Fewer than asked need not be a fault: a quorum ends the wait.
	s.Int("hangar.answered", int64(len(answered)))
	recordUnanswered(s, asked, answered)
	s.End(err)
	return err
}

// ask is gather without its span and its timing.
func (c *Conn) ask(ctx context.Context, t Target, m Message, each func(Answer) bool) error {
	if len(m.Head)+len(m.Payload) > MaxMessageBytes {
		return fault.New(fault.Invalid, "a message of %d bytes is too large", len(m.Head)+len(m.Payload))
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	patient := ctx
	ctx, cancel := c.bound(ctx, cmp.Or(t.Silence, c.timeout))
	defer cancel()
	var room [4]*endpoint
	if near := c.lane.find(t, room[:0]); len(near) > 0 {
		return gatherNear(ctx, near, m, each)
	}
	if t.Bulk > 0 && len(t.Nodes) == 1 {
		if t.Silence > 0 {
			ctx = patient
		}
		return c.bulk(ctx, t, m, each)
	}
	if t.Doors != nil {
		var err error
		if m, err = m.Encoded(); err != nil {
			return err
		}
		if done, err := c.askSmall(ctx, t, m, each); done {
			return err
		}
	}
	return c.overNATS(ctx, t, m, each)
}

// bulk is ask for a single node, past NATS if that is possible.
func (c *Conn) bulk(ctx context.Context, t Target, m Message, each func(Answer) bool) error {
	m, err := m.Encoded()
	if err != nil {
		return err
	}
	a, carried := Answer{}, false
	heavy := t.Direct == 0 && t.Silence > 0 && len(m.Payload) >= largePayloadBytes
	o := c.bulkOutlet(t)
	direct := o.usable()
	if !direct && (o.awaitDirect(ctx, t.Direct) || heavy && o.awaitInvitation(ctx)) {
		direct = true
		t.moved() // the node has just accepted a connection
	}
	if direct {
		a, carried = o.call(ctx, t, m)
	}
	if !carried && t.Direct > 0 {
		a.From, a.Err, carried = t.Nodes[0], ErrNoWay, true
	}
	if carried {
		if a.Err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		each(a)
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	attempt, cancel := context.WithTimeout(ctx, t.Bulk)
	defer cancel()
	err = c.overNATS(attempt, t, m, each)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", errNoAnswer, err)
	}
	return err
}

// overNATS is ask by one message to the subject of t.
func (c *Conn) overNATS(ctx context.Context, t Target, m Message, each func(Answer) bool) error {
	p, reply, err := c.mux.open(ctx, t.Nodes)
	if err != nil {
		return err
	}
	defer c.mux.close(p)
	if err := c.send(ctx, t, reply, m); err != nil {
		return err
	}
	return awaitAnswers(ctx, p.answers, max(len(t.Nodes), 1), each)
}

// bound gives ctx a deadline, d from now, if it has none.
func (c *Conn) bound(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, d)
}

// allowed is the time that nodes are given for a request whose ctx has a deadline.
func allowed(ctx context.Context, t Target) time.Duration {
	deadline, _ := ctx.Deadline()
	if t.Bulk == 0 && t.Silence > 0 {
		return min(t.Silence, time.Until(deadline))
	}
	return time.Until(deadline)
}

// send publishes a request. When it fails, the request did not leave.
func (c *Conn) send(ctx context.Context, t Target, reply string, m Message) error {
	m, err := m.Encoded()
	if err != nil {
		return err
	}
	n := requestPrefix + len(m.Head) + len(m.Payload)
	err = withBuffer(n, func(b []byte) error {
		b = appendRequest(b, allowed(ctx, t), m)
		return c.nc.PublishMsg(&nats.Msg{Subject: t.Subject, Reply: reply, Header: inject(ctx), Data: b})
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, nats.ErrMaxPayload):
		return fault.Wrap(fault.Invalid, err, "a message of %d bytes exceeds the NATS server's max_payload of %d",
			n, c.nc.MaxPayload())
	case errors.Is(err, nats.ErrBadSubject):
		return fault.Wrap(fault.Invalid, err, "subject %q", t.Subject)
	default:
		return fault.Wrap(fault.Unavailable, err, "not connected to NATS")
	}
}

// AnswerInbox returns a subject of its own to which processes may send answers.
// They stand apart from what NATS itself answers, such as JetStream: to that no
// process may add anything.
func AnswerInbox(nc *nats.Conn) string {
	inbox := nc.NewInbox()
	end := strings.LastIndexByte(inbox, '.')
	return AnswersPrefix(inbox[:end]) + inbox[end+1:]
}

// AnswersPrefix is how the subjects of AnswerInbox begin for connections with an
// Options.InboxPrefix.
func AnswersPrefix(inboxPrefix string) string { return inboxPrefix + ".answers." }

// mux hands answers to whoever waits for them. All arrive on one wildcard
// subscription; the last token of their subject says whose they are.
type mux struct {
	prefix string

	mu      sync.Mutex
	waiting map[uint64]*pending // guarded by mu
	held    chan struct{}       // closed when requests may go again; nil: they may; guarded by mu
}

// pending is a request that waits for answers. It is reused.
type pending struct {
	id uint64
	// want holds the nodes that have not answered; guarded by mux.mu.
	want []object.NodeID
	// any takes the answer of whichever node, once; guarded by mux.mu.
	any bool
	// answers has room for every node, so that delivery never blocks.
	answers chan Answer
}

var pendings = sync.Pool{New: func() any { return new(pending) }}

// listen begins to wait for answers, of a server that is new enough to give them.
func (x *mux) listen(nc *nats.Conn) error {
	if err := checkServerVersion(nc.ConnectedServerVersion()); err != nil {
		return err
	}
	x.waiting = make(map[uint64]*pending)
	x.prefix = AnswerInbox(nc) + "."
	sub, err := nc.Subscribe(x.prefix+"*", x.deliver)
	if err != nil {
		return err
	}
	// Only our own requests make answers: they are the bound.
	return sub.SetPendingLimits(-1, -1)
}

// open registers a request and returns the subject for its answers. It waits
// while requests are held back; an error is that of ctx.
func (x *mux) open(ctx context.Context, nodes []object.NodeID) (p *pending, reply string, err error) {
	x.mu.Lock()
	for x.held != nil {
		held := x.held
		x.mu.Unlock()
		select {
		case <-held:
		case <-ctx.Done():
			return nil, "", ctx.Err()
		}
		x.mu.Lock()
	}
	defer x.mu.Unlock()
	p = pendings.Get().(*pending)
	if n := max(len(nodes), 1); cap(p.answers) < n {
		p.answers = make(chan Answer, max(n, 3))
	}
	p.want = append(p.want[:0], nodes...)
	p.any = len(nodes) == 0
	for taken := true; taken; _, taken = x.waiting[p.id] {
		p.id = unguessable()
	}
	x.waiting[p.id] = p

	var room [64]byte
	b := append(room[:0], x.prefix...)
	return p, string(strconv.AppendUint(b, p.id, 36)), nil
}

// unguessable names a request: only who was asked may answer it.
func unguessable() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

// hold keeps further requests back until release.
func (x *mux) hold() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.held == nil {
		x.held = make(chan struct{})
	}
}

// release ends hold.
func (x *mux) release() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.held != nil {
		close(x.held)
		x.held = nil
	}
}

// idle reports whether no request waits for answers.
func (x *mux) idle() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.waiting) == 0
}

// close forgets p: nothing is delivered to it any more.
func (x *mux) close(p *pending) {
	x.mu.Lock()
	delete(x.waiting, p.id)
	x.mu.Unlock()
	for len(p.answers) > 0 {
		<-p.answers
	}
	pendings.Put(p)
}

// deliver runs on the subscription's goroutine and never blocks.
func (x *mux) deliver(msg *nats.Msg) {
	id, err := strconv.ParseUint(strings.TrimPrefix(msg.Subject, x.prefix), 36, 64)
	if err != nil {
		return
	}
	var a Answer
	nobody := len(msg.Data) == 0 && msg.Header.Get("Status") == "503"
	if !nobody {
		if a, err = parseAnswer(msg.Data); err != nil {
			return
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.waiting[id]
	switch {
	case p == nil: // too late
	case nobody:
		p.fail(errNobody)
	default:
		p.accept(a)
	}
}

// failAll answers every pending request with err.
func (x *mux) failAll(err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range x.waiting {
		p.fail(err)
	}
}

// accept passes on the first answer of each wanted node. Others are dropped.
func (p *pending) accept(a Answer) {
	if p.any {
		p.any = false
		p.answers <- a
		return
	}
	if i := slices.Index(p.want, a.From); i >= 0 {
		p.want = slices.Delete(p.want, i, i+1)
		p.answers <- a
	}
}

// fail answers for all who have not.
func (p *pending) fail(err error) {
	if p.any {
		p.accept(Answer{Err: err})
	}
	for _, n := range p.want {
		p.answers <- Answer{From: n, Err: err}
	}
	p.want = p.want[:0]
}
