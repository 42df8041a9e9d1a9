// Package relay carries the routes between the NATS servers of two machines, and keeps the traffic
// of an idle cluster off the link between them (docs/adr/0046).
//
// The relay at each end of a route parses the messages of its local NATS server:
//
//   - A Raft heartbeat that equals the previous heartbeat is not sent. Instead, the relay sends a
//     small frame every two seconds, called a pulse, that lists the heartbeats that continue. The
//     remote relay replays the listed heartbeats to its NATS server.
//   - Pings are answered locally. A route ends only when no bytes arrive, however slow the link is.
//   - The periodic messages of an idle cluster are compressed against earlier messages.
//
// Safety: a server receives only Raft messages that the other server has sent, and never receives
// an older message after a newer message. Raft tolerates duplicates and delays on any network.
package relay

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

const (
	// pulseInterval is the time between two framePulse frames, which list the active Raft heartbeats.
	// Only the route that carries Raft sends framePulse frames.
	pulseInterval = 2 * time.Second
	// KeepAlive is the TCP keep-alive period of a route. TCP keep-alives serve only to preserve NAT
	// mappings, because Carry detects a dead route by itself.
	KeepAlive = 90 * time.Second
	// silenceTimeout is the time without traffic after which a route is closed. The timeout always
	// applies to the local server, and applies to the remote relay while a framePulse or a response
	// is expected.
	silenceTimeout = 6 * time.Second
	// receiptAfter is how long a relay waits for other outgoing traffic before it acknowledges a
	// frame with a frameReceipt.
	receiptAfter = time.Second
	// warmup is how long pings are forwarded on a new route. Servers that have just connected take
	// the answer to a ping as proof that the other server has read all earlier messages.
	warmup = 10 * time.Second
	// batchDelay is how long a periodic message is held back, so that further messages can share its
	// packet. All services of a machine answer the same request at about the same time.
	batchDelay = 10 * time.Millisecond
	// tickInterval is how often a route checks whether a periodic frame, an acknowledgement or a
	// heartbeat replay is due, and whether the remote relay has timed out.
	tickInterval = 200 * time.Millisecond
)

// ErrSilent means that the other machine has sent nothing for too long.
var ErrSilent = errors.New("the other machine does not respond")

// Peer groups the routes to one other machine. The zero value is ready for use. A Peer is safe for
// concurrent use.
type Peer struct {
	routes sync.Map // the keys are of type *route
}

// Carry forwards a route between the local NATS server and the remote end, until ctx or either
// connection ends. Carry then closes both connections and returns the reason. The remote end runs
// Carry as well, and the parameter `dialed` must be true at exactly one end.
//
// Only the route that carries Raft has periodic frames that reveal a dead peer. When one route
// times out, the other routes to the same peer are therefore closed too.
func (m *Peer) Carry(ctx context.Context, local, remote net.Conn, dialed bool) error {
	return m.carry(ctx, local, remote, dialed, nil)
}

// carry is like Carry, but the route's handshake may already be complete. After a complete
// handshake, the parameter `info` is the INFO line of the dialing server.
func (m *Peer) carry(ctx context.Context, local, remote net.Conn, dialed bool, info []byte) error {
	ctx, end := context.WithCancelCause(ctx)
	now := time.Now()
	r := &route{local: local, remote: remote, dialed: dialed, cancel: end, started: now, lastReceived: now, out: bufio.NewWriter(remote), wake: make(chan struct{}, 1)}
	r.inspectInfo(info)
	r.batchTimer = time.AfterFunc(batchDelay, r.flushBatch)
	defer r.batchTimer.Stop()

	m.routes.Store(r, nil)
	defer m.routes.Delete(r)

	var running sync.WaitGroup
	for _, loop := range []func(context.Context) error{r.send, r.receive, r.sendPulses, r.replay, r.watchSilence} {
		running.Go(func() { end(loop(ctx)) })
	}

	<-ctx.Done()
	err := context.Cause(ctx)
	if errors.Is(err, ErrSilent) {
		m.closeSilent()
	}

	for _, c := range []net.Conn{local, remote} {
		_ = c.SetDeadline(time.Now()) // unblocks writes to a congested link; fails if c is closed
	}
	local.Close()
	remote.Close()
	running.Wait()
	return err
}

// closeSilent closes the routes to the peer that have not received bytes recently. Recent traffic
// on a route means that the peer has reconnected.
func (m *Peer) closeSilent() {
	for key := range m.routes.Range {
		r, _ := key.(*route)
		r.mu.Lock()
		quiet := time.Since(r.lastReceived)
		r.mu.Unlock()
		if quiet > silenceTimeout/2 {
			r.cancel(errors.New("another route to the machine has timed out"))
		}
	}
}

// route is one connection between two NATS servers.
type route struct {
	local, remote net.Conn
	dialed        bool
	cancel        context.CancelCauseFunc
	started       time.Time
	wake          chan struct{} // wakes sendPulses
	batchTimer    *time.Timer   // see batchDelay
	infoOnce      sync.Once
	pinned        atomic.Bool // the route carries Raft, and sends framePulse frames

	outMu      sync.Mutex // held while frames are written to remote
	out        *bufio.Writer
	suppressed suppressor // guarded by outMu
	compressor compressor // guarded by outMu
	batching   bool       // batchTimer is running; guarded by outMu
	urgent     bool       // out holds a message that must not wait; guarded by outMu

	inMu    sync.Mutex // held while messages are written to local
	replays replayer   // guarded by inMu

	mu            sync.Mutex // guards the rest; never held during I/O
	pulseOwed     bool
	lastReceived  time.Time // when bytes last arrived from remote
	awaitingSince time.Time // since when a response from the remote relay is due; zero if none is due
	owingSince    time.Time // since when a response to the remote relay is due; zero if none is due
	pending       pendingReplies
}

// send forwards the messages of the local server.
func (r *route) send(context.Context) error {
	in := bufio.NewReaderSize(r.local, maxLineBytes)
	for {
		if err := r.local.SetReadDeadline(time.Now().Add(silenceTimeout)); err != nil { // a server pings every two seconds
			return err
		}

		m, err := readMessage(in, &r.pinned)
		if err != nil {
			return err
		}
		if r.dialed {
			r.inspectInfo(m.raw)
		}

		r.mu.Lock()
		routine := len(m.raw) <= maxCompressedBytes && (isRoutine(m.subject) || r.pending.has(m.subject) || m.inbox())
		r.mu.Unlock()

		if err := r.forward(m, routine, in.Buffered() == 0); err != nil {
			return err
		}
	}
}

// inspectInfo sets r.pinned from the first INFO line of the dialing server. inspectInfo must be
// called before the line reaches the other server.
func (r *route) inspectInfo(raw []byte) {
	if bytes.HasPrefix(raw, []byte("INFO ")) {
		r.infoOnce.Do(func() { r.pinned.Store(pins(raw)) }) // later INFO lines describe other routes
	}
}

// forward sends a message to the remote end, unless the message can be suppressed. The parameter
// `last` is true if no further message is buffered.
func (r *route) forward(m message, routine, last bool) (err error) {
	r.outMu.Lock()
	defer r.outMu.Unlock()

	switch {
	case m.op == "PING" && time.Since(r.started) > warmup:
	case m.heartbeat():
		if slot, send := r.suppressed.offer(m, time.Now()); send {
			err = r.write(frameHeartbeat, append([]byte{slot}, m.raw...))
		}
	case natsinternal.IsRaft(m.subject):
		r.suppressed = suppressor{}
		err = r.write(frameRaft, m.raw)
	case routine:
		err = r.writeCompressed(m)
	default:
		err = r.write(framePlain, m.raw)
	}

	switch {
	case err != nil:
	case r.urgent && last:
		err = r.flush()
	case routine && !r.batching && m.op != "RS-": // an unsubscription from an inbox can wait for the next flush
		r.batching = true
		r.batchTimer.Reset(batchDelay)
	}
	return err
}

// flush sends the buffered frames, which count as a response to the other end. The caller holds
// outMu.
func (r *route) flush() error {
	r.urgent = false
	if r.out.Buffered() == 0 {
		return nil
	}
	r.mu.Lock()
	r.owingSince = time.Time{}
	r.mu.Unlock()
	return r.out.Flush()
}

// flushBatch sends the periodic messages that were held back for batchDelay.
func (r *route) flushBatch() {
	r.outMu.Lock()
	defer r.outMu.Unlock()
	r.batching = false
	if err := r.flush(); err != nil {
		r.cancel(err)
	}
}

// writeCompressed compresses a message, and buffers the resulting frame until the next flush.
func (r *route) writeCompressed(m message) error {
	body, err := r.compressor.compress(m.raw)
	if err != nil {
		return err
	}
	if m.reply == "" {
		return r.write(frameCompressed, body)
	}
	return r.write(frameCompressedRequest, body)
}

// write buffers a frame until the next flush. The caller holds outMu.
func (r *route) write(k frameKind, body []byte) error {
	r.urgent = r.urgent || k != frameCompressedRequest && k != frameCompressed
	r.mu.Lock()
	if k.needsResponse() && r.awaitingSince.IsZero() {
		r.awaitingSince = time.Now()
	}
	r.mu.Unlock()
	return writeFrame(r.out, k, body)
}

// remoteReader reads from the remote end, and records the time of every arrival, even in the middle
// of a frame.
type remoteReader struct {
	*route
	inFrame bool
}

// Read implements io.Reader.
func (l *remoteReader) Read(p []byte) (int, error) {
	n, err := l.remote.Read(p)
	if n > 0 {
		l.mu.Lock()
		l.lastReceived = time.Now()
		l.awaitingSince = time.Time{}
		l.mu.Unlock()
		if l.inFrame { // a slow frame delays the frames behind it, so the sender needs acknowledgements in the meantime
			l.oweReceipt()
		}
	}
	return n, err
}

func (r *route) oweReceipt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.owingSince.IsZero() {
		r.owingSince = time.Now()
	}
}

// receive reads and delivers the frames of the remote end.
func (r *route) receive(context.Context) error {
	from := &remoteReader{route: r}
	in := bufio.NewReader(from)
	var u decompressor
	for {
		from.inFrame = false
		first, err := in.ReadByte()
		if err != nil {
			return err
		}

		k := frameKind(first)
		if k.needsResponse() {
			r.oweReceipt()
		}

		from.inFrame = true
		body, err := readBody(in)
		if err == nil && (k == frameCompressedRequest || k == frameCompressed) {
			body, err = u.decompress(body)
		}
		if err == nil {
			err = r.deliver(k, body)
		}
		if err != nil {
			return err
		}
	}
}

// deliver processes a frame, and writes the resulting messages to the local server.
func (r *route) deliver(k frameKind, body []byte) error {
	r.inMu.Lock()
	defer r.inMu.Unlock()

	now := time.Now()
	switch {
	case k == framePlain && !r.dialed:
		r.inspectInfo(body)
	case k == framePlain, k == frameCompressed, k == frameReceipt:
	case k == frameCompressedRequest:
		line, _, _ := bytes.Cut(body, []byte("\r\n"))
		r.mu.Lock()
		_, reply := address(string(line), r.pinned.Load())
		r.pending.add(reply)
		r.mu.Unlock()
	case k == frameRaft:
		r.replays = replayer{}
	case k == frameHeartbeat && len(body) > 1:
		r.replays.store(body[0], body[1:], now)
		body = body[1:]
	case (k == framePulse || k == framePulseReply) && len(body) == 1:
		r.replays.confirm(body[0], now)
		body = r.replays.due(now)
		if k == framePulse {
			r.answerPulse()
		}
	default:
		return errFrame
	}
	return r.writeLocal(body)
}

func (r *route) answerPulse() {
	r.mu.Lock()
	r.pulseOwed = true
	r.mu.Unlock()
	patience.Wake(r.wake)
}

// writeLocal writes to the local server. The caller holds inMu.
func (r *route) writeLocal(raw []byte) (err error) {
	if len(raw) > 0 {
		_, err = r.local.Write(raw)
	}
	return err
}

// sendPulses sends framePulse and frameReceipt frames when they are due.
func (r *route) sendPulses(ctx context.Context) error {
	var pulsed time.Time
	return everyTick(ctx, r.wake, func(now time.Time) error {
		r.mu.Lock()
		k := frameReceipt
		due := !r.owingSince.IsZero() && now.Sub(r.owingSince) >= receiptAfter
		switch {
		case r.pulseOwed:
			k, due, r.pulseOwed = framePulseReply, true, false
		case r.pinned.Load() && r.dialed && now.Sub(pulsed) > pulseInterval-tickInterval/2:
			k, due, pulsed = framePulse, true, now
		}
		r.mu.Unlock()
		if !due {
			return nil
		}

		r.outMu.Lock()
		defer r.outMu.Unlock()

		var body []byte
		if k != frameReceipt {
			body = []byte{r.suppressed.activeSlots(time.Now())}
		}
		return errors.Join(r.write(k, body), r.flush())
	})
}

// replay replays heartbeats to the local server, and answers the server's pings. The pongs are sent
// on a timer, because the pings may be stuck behind a large message that is waiting for a slow
// link.
func (r *route) replay(ctx context.Context) error {
	var ponged time.Time
	return everyTick(ctx, nil, func(now time.Time) error {
		r.inMu.Lock()
		defer r.inMu.Unlock()
		raw := r.replays.due(time.Now())
		if now.Sub(r.started) > warmup && now.Sub(ponged) > time.Second {
			raw = append(raw, "PONG\r\n"...)
			ponged = now
		}
		return r.writeLocal(raw)
	})
}

// watchSilence returns ErrSilent once the remote end has been silent for too long.
func (r *route) watchSilence(ctx context.Context) error {
	return everyTick(ctx, nil, func(now time.Time) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.pinned.Load() && now.Sub(r.lastReceived) > silenceTimeout-tickInterval || !r.awaitingSince.IsZero() && now.Sub(r.awaitingSince) > silenceTimeout-tickInterval {
			return ErrSilent
		}
		return nil
	})
}

// everyTick runs the callback every tickInterval and on each signal from the channel, until the
// callback fails or ctx ends.
func everyTick(ctx context.Context, wake <-chan struct{}, step func(now time.Time) error) error {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := step(time.Now()); err != nil {
			return err
		}
	}
}
