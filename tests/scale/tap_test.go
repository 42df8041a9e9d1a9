package scale

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// Sizes on a direct connection: see package stream.
const (
	callerHandshakeBytes = 4 + 16 + 16 + 32
	nodeHandshakeBytes   = 16 + 32
	frameHeaderBytes     = 20
)

// tap is a connection that reports each message to a meter.
type tap struct {
	net.Conn
	meter   *meter
	service string
	nats    bool
	in, out direction // guarded by meter.mu
	closed  sync.Once
}

// direction is the parser's state for one half of a connection.
type direction struct {
	sent    bool
	pending []byte // the start of a message whose header is incomplete
	skip    int    // the rest of a message that has been counted
}

// dialer returns an rpc.Options.Dial for a node of a service.
func (m *meter) dialer(service, natsAddr string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}

		t := &tap{Conn: conn, meter: m, service: service, nats: addr == natsAddr, out: direction{sent: true}}
		if !t.nats {
			t.out.skip = callerHandshakeBytes
			t.in.skip = nodeHandshakeBytes
			t.countConnection(1)
		}
		return t, nil
	}
}

func (t *tap) countConnection(change int) {
	t.meter.mu.Lock()
	defer t.meter.mu.Unlock()
	t.meter.direct[t.service] += change
}

func (t *tap) Close() error {
	if !t.nats {
		t.closed.Do(func() { t.countConnection(-1) })
	}
	return t.Conn.Close()
}

// SetWriteDeadline does nothing. Hundreds of nodes share the CPUs and the meter's lock, so a write
// may wait for longer than a node allows NATS.
func (*tap) SetWriteDeadline(time.Time) error { return nil }

func (t *tap) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	t.parse(&t.in, p[:n])
	return n, err
}

func (t *tap) Write(p []byte) (int, error) {
	t.parse(&t.out, p) // first, so that a request is known before its reply
	return t.Conn.Write(p)
}

// parse counts the messages that begin in the next bytes of one direction.
func (t *tap) parse(d *direction, p []byte) {
	t.meter.mu.Lock()
	defer t.meter.mu.Unlock()

	if len(d.pending) > 0 {
		p = append(d.pending, p...)
	}
	for {
		skipped := min(d.skip, len(p))
		d.skip -= skipped
		p = p[skipped:]

		kind, size := t.nextMessage(p)
		if size == 0 {
			d.pending = bytes.Clone(p)
			return
		}
		t.meter.record(t, kind, d.sent, size)
		d.skip = size
	}
}

// nextMessage describes the message at the start of p. The size is 0 if its header is incomplete.
func (t *tap) nextMessage(p []byte) (kind string, size int) {
	if t.nats {
		return t.nextNATSMessage(p)
	}
	if len(p) < frameHeaderBytes {
		return "", 0
	}
	trace := int(binary.BigEndian.Uint16(p[2:]))
	return kindDirect, frameHeaderBytes + trace + int(binary.BigEndian.Uint32(p[8:])+binary.BigEndian.Uint32(p[12:]))
}

func (t *tap) nextNATSMessage(p []byte) (kind string, size int) {
	line, _, complete := bytes.Cut(p, []byte("\r\n"))
	if !complete {
		return "", 0
	}

	// A message begins with: [H]PUB|[H]MSG subject [subscription] [reply] [header size] size.
	words := strings.Fields(string(line))
	verb, hasHeader := strings.CutPrefix(words[0], "H")
	if verb != "PUB" && verb != "MSG" {
		return kindProtocol, len(line) + 2
	}
	payload, err := strconv.Atoi(words[len(words)-1])
	if err != nil {
		panic(fmt.Sprintf("malformed NATS message %q", line))
	}

	kind = t.kindOf(words[1], hasHeader)
	for _, word := range words[1:] {
		if known, ok := t.meter.replies[word]; ok {
			kind = known
		} else if strings.HasPrefix(word, "_INBOX") {
			t.meter.replies[word] = kind
		}
	}
	return kind, len(line) + 2 + payload + 2
}

// kindOf classifies a request. Those of admin processes get the prefix "admin:".
func (t *tap) kindOf(subject string, hasHeader bool) string {
	tokens := strings.Split(subject, ".")
	switch {
	case tokens[0] == "$SRV":
		return kindStatus
	case tokens[0] != "hangar" || len(tokens) < 4 || tokens[1] == "control":
		return kindControl
	case hasHeader: // tracing is off, so only the request for an invitation has one
		return kindConnect
	case strings.HasSuffix(subject, object.NodeID{}.String()) || strings.HasSuffix(subject, "-ages"):
		return kindAges
	case strings.HasSuffix(subject, "-release"):
		return kindHint
	case t.service == "admin":
		return "admin:" + tokens[1] + "." + tokens[3]
	}
	return tokens[1] + "." + tokens[3]
}
