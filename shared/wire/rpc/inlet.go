package rpc

import (
	"context"
	"encoding/json"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

// Bulk requests bypass NATS if two processes can reach each other. A caller first asks on the
// endpoint's NATS subject for an invitation, which is an address and a temporary credential. The
// invitation lets the caller send the same requests on direct connections. NATS permissions
// therefore also apply to direct connections. See docs/adr/0027.

// inviteHeader marks a NATS message as a request for direct connections. The header's value says
// which kind of requests the connections will carry.
const (
	inviteHeader = "Hangar-Stream"
	forBulk      = "1"
	forPipeline  = "pipeline"
)

const (
	// payloadMemoryBytes bounds the memory of the requests and answers on direct connections. Each
	// request reserves at least minReservedBytes, to leave room for the answer.
	payloadMemoryBytes = 64 << 20
	minReservedBytes   = 1 << 20
	// answerGrace is the time allowed for sending an answer after the caller's time budget has run
	// out.
	answerGrace = time.Second
	// An answer with a payload of at least slowAnswerBytes has no deadline, and times out only if the
	// transfer stalls.
	slowAnswerBytes = 64 << 10
)

// Buffers allocates memory for payloads. *blockcodec.Buffers implements it.
type Buffers interface {
	// Get returns a slice of length n whose content is arbitrary.
	Get(n int) []byte
	// Put releases a slice that is no longer used.
	Put(buf []byte)
}

// heapBuffers allocates every buffer, without pooling.
type heapBuffers struct{}

func (heapBuffers) Get(n int) []byte { return make([]byte, n) }
func (heapBuffers) Put([]byte)       {}

// Inlet configures the listener at which other processes connect directly to this one, bypassing
// NATS.
type Inlet struct {
	// Listen is the host:port to listen on. If Listen is empty, the listener takes any port at the
	// local address of the NATS connection. If the NATS connection is on loopback and uses TLS, the
	// default is all addresses instead.
	Listen string
	// Announce is a comma-separated list of host:port that other processes dial. If Announce is
	// empty, the listener's own address is announced.
	Announce string
	// The field On, if not nil, is a listener that replaces the address in Listen. Such a listener
	// must encrypt its connections itself, and Announce must hold an address that the Options.Dial of
	// other processes understands.
	On net.Listener
	// Afar disables the Unix socket, so that processes on the same machine connect in the same way as
	// remote processes.
	Afar bool
}

// inlet is the server side of direct connections.
type inlet struct {
	*stream.Listener
	memory *semaphore.Weighted
}

// Open accepts direct connections from other processes until Close. Direct connections between
// machines use TLS if the connection to NATS uses TLS.
func (c *Conn) Open(ctx context.Context, i Inlet) error {
	if i.On != nil {
		return c.open(ctx, stream.ListenOn(ctx, i.On, splitAddrs(i.Announce), !i.Afar))
	}

	_, err := c.nc.TLSConnectionState()
	encrypt := err == nil
	if i.Listen == "" {
		host, _, err := net.SplitHostPort(c.nc.LocalAddr())
		if err != nil {
			return fault.Wrap(fault.Unavailable, err, "cannot determine the local address of the NATS connection")
		}
		if ip := net.ParseIP(host); encrypt && ip != nil && ip.IsLoopback() {
			host = "" // other machines use their own NATS servers, but must reach this listener
		}
		i.Listen = net.JoinHostPort(host, "0")
	}

	l, err := stream.Listen(ctx, i.Listen, splitAddrs(i.Announce), encrypt, !i.Afar)
	if err != nil {
		return err
	}
	return c.open(ctx, l)
}

func (c *Conn) open(ctx context.Context, l *stream.Listener) error {
	if !c.inlet.CompareAndSwap(nil, &inlet{l, semaphore.NewWeighted(payloadMemoryBytes)}) {
		l.Close()
		return fault.New(fault.Invalid, "the listener for direct connections is already open")
	}
	c.log.InfoContext(ctx, "listening for direct connections", "addrs", l.Addrs())
	return nil
}

func splitAddrs(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// invite answers a request for direct connections to the endpoint e, with an address and a
// temporary credential.
func (c *Conn) invite(msg *nats.Msg, e *endpoint) {
	in := c.inlet.Load()
	if in == nil {
		c.reply(msg.Reply, Answer{Err: fault.New(fault.NotImplemented, "the node accepts no direct connections")})
		return
	}

	serve := in.serveBulk
	purpose := header(msg.Header).Get(inviteHeader)
	if purpose == forPipeline {
		serve = in.servePipeline
	}

	v, err := in.Invite(func(s *stream.Conn) {
		for serve(e, s) == nil {
		}
	})
	v.Pipeline = purpose == forPipeline
	var head []byte
	if err == nil {
		head, err = json.Marshal(v)
	}
	if err != nil {
		err = fault.Wrap(fault.Unavailable, err, "inviting")
	}
	c.reply(msg.Reply, Answer{Message: Message{Head: head}, Err: err})
}

// serveBulk reads one request and answers it. An error closes the connection.
func (in *inlet) serveBulk(e *endpoint, s *stream.Conn) error {
	c := e.conn
	if err := s.SetDeadline(s.Until); err != nil {
		return err
	}

	f, n, err := s.Receive()
	if err != nil {
		return err
	}

	received := time.Now()
	if !c.serves(e) {
		return errNobody
	}
	if err := s.SetDeadline(received.Add(f.Budget + answerGrace)); err != nil {
		return err
	}

	ctx := newRequestContext(c.ctx, received, f.Budget)
	defer ctx.end()

	reserved := int64(max(n, minReservedBytes))
	if err := in.memory.Acquire(ctx, reserved); err != nil { // the payload waits in the socket meanwhile
		return err
	}
	defer in.memory.Release(reserved)

	payload := c.buffers.Get(n)
	defer func() { c.buffers.Put(payload) }()

	if err := s.ReceiveSlowly(payload, f.Budget+answerGrace); err != nil {
		return err
	}

	// The transfer time does not count against the request's time budget, because the caller's
	// timeout starts with the last byte.
	arrived := time.Now()
	if err := s.SetDeadline(arrived.Add(f.Budget + answerGrace)); err != nil {
		return err
	}

	work := newRequestContext(c.ctx, arrived, f.Budget)
	defer work.end()

	if err := c.work.admit(0); err != nil {
		return sendAnswer(s, Answer{Err: err})
	}
	defer c.work.done(0)

	a, began := e.serve(extract(work, f.Trace), Message{Head: f.Head, Payload: payload, TakesFiles: s.PassesFiles()})
	if !began {
		return errNobody // the caller has timed out
	}
	if len(a.Payload) >= slowAnswerBytes { // no deadline while the transfer makes progress
		if err := s.SetDeadline(time.Time{}); err != nil {
			return err
		}
		defer newWatchdog(s, Target{Silence: f.Budget + answerGrace}).stop()
	}

	err = sendAnswer(s, a)
	c.buffers.Put(a.Payload)
	return err
}

// serves reports whether the endpoint e is still registered.
func (c *Conn) serves(e *endpoint) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.endpoints[e.subject] == e
}

func sendAnswer(s *stream.Conn, a Answer) error {
	m, err := a.Encoded()
	if err != nil {
		a.Err = err
	}
	if m.File != nil {
		defer m.File.File.Close()
		return s.SendFile(stream.Frame{Head: m.Head}, m.File.File, m.File.Offset, m.File.Bytes)
	}
	if a.Err == nil {
		return s.Send(stream.Frame{Head: m.Head, Payload: m.Payload})
	}
	status, m := describe(a.Err)
	return s.Send(stream.Frame{Status: status, Head: m.Head, Payload: m.Payload})
}
