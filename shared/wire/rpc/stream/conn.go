package stream

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"net"
	"time"

	"hangar.example/hangar.git/internal/tlsbatch"
)

// The wire format of a frame, with big-endian integers:
//
//	1 byte   status of an answer; 0 in a request
//	1 byte   1 if the payload is passed as a file; the trace then holds the file offset
//	2 bytes  length of the trace
//	4 bytes  budget of a request: milliseconds left until the caller's deadline
//	4 bytes  length of the head
//	4 bytes  length of the payload
//	4 bytes  CRC-32C of the other fields, the trace and the head
//	         trace, head, payload
//
// The checksum does not cover the payload, because payloads are content-addressed and the receiver
// verifies them.
const frameBytes = 1 + 1 + 2 + 4 + 4 + 4 + 4

// MaxHeadBytes and MaxPayloadBytes limit the size of a frame.
const (
	MaxHeadBytes    = 64<<10 - 1
	MaxPayloadBytes = 8<<20 + 32<<10
)

// ErrDamaged means that a frame is corrupt or malformed. After this error, the connection cannot be
// read any further.
var ErrDamaged = errors.New("corrupt frame")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Frame is a request or an answer.
type Frame struct {
	Status  byte
	Trace   []byte
	Budget  time.Duration
	Head    []byte
	Payload []byte
}

// Conn is a direct connection that carries one request and its answer at a time. Only one goroutine
// may use a Conn at a time, but other goroutines may set deadlines and call Abort.
type Conn struct {
	net.Conn
	// The field `raw` is the connection below TLS. The field `batch` is the buffering layer between
	// TLS and the raw connection, or nil.
	raw   net.Conn
	batch *tlsbatch.Conn
	in    *bufio.Reader
	out   []byte        // reused buffer for encodeHeader
	files *fileReceiver // nil if the connection cannot receive files
	// The channel `aborted` is closed by Abort, to wake a Send that waits for its turn on a
	// rate-limited link.
	aborted <-chan struct{}
	abort   context.CancelFunc
	// serverSide is true for a connection that a Listener accepted.
	serverSide bool
	// sameUser is true if the peer is a local process of the same user, so that files may be passed.
	sameUser bool
	// passesDescriptors is true if SendFile sends the file itself instead of its content.
	passesDescriptors bool
	// Until is the time at which the Invitation expires and the listener closes the connection.
	Until time.Time
}

// End closes the connection.
func (c *Conn) End() {
	if c.files != nil {
		c.files.closeFile()
	}
	_ = c.Close() // the connection is no longer needed
}

// Abort closes the connection at once, and discards unsent data.
func (c *Conn) Abort() {
	if t, ok := c.raw.(*net.TCPConn); ok {
		_ = t.SetLinger(0) // fails only if the connection is already closed
	}
	_ = c.raw.Close() // the connection may already be closed
	c.abort()
}

// wrapper is a connection that wraps another connection, as tls.Conn does.
type wrapper interface{ NetConn() net.Conn }

// unwrap returns the innermost connection, and the buffering layer directly above that connection,
// if any. A connection can have several layers: if a third machine relays the connection, it has
// TLS within TLS.
func unwrap(c net.Conn) (raw net.Conn, b *tlsbatch.Conn) {
	for l, ok := c.(wrapper); ok; l, ok = c.(wrapper) {
		b, _ = l.(*tlsbatch.Conn)
		c = l.NetConn()
	}
	return c, b
}

// TCP returns the TCP connection beneath all layers of c, or nil if c does not run over TCP.
func TCP(c net.Conn) *net.TCPConn {
	raw, _ := unwrap(c)
	t, _ := raw.(*net.TCPConn)
	return t
}

// Taken returns the number of bytes that the peer's machine has acknowledged or sent so far. The
// result is always 0 if the kernel does not report these counters.
func (c *Conn) Taken() int64 {
	if t, ok := c.raw.(*net.TCPConn); ok {
		return transferredBytes(t)
	}
	return 0
}

// Silent returns the time since the last TCP acknowledgement from the peer's machine, minus the
// usual retransmission time. The second result is false if the kernel does not report that time, or
// the connection is closed.
func (c *Conn) Silent() (time.Duration, bool) {
	if t, ok := c.raw.(*net.TCPConn); ok {
		return excessSilence(t)
	}
	return 0, false
}

// localBuffer is the send buffer size, large enough to write a whole block at once. TCP tunes its
// buffers itself, but a Unix socket stays at 208 KiB, which would wake both processes five times
// per block.
const localBuffer = 1 << 20

func newConn(c net.Conn, until time.Time) *Conn {
	ctx, abort := context.WithCancel(context.Background())
	raw, batch := unwrap(c)
	if u, ok := c.(*net.UnixConn); ok {
		_ = u.SetWriteBuffer(localBuffer) // best effort; the kernel may cap the size
	}
	return &Conn{Conn: c, raw: raw, batch: batch, in: bufio.NewReaderSize(c, 8<<10), Until: until, sameUser: sameUser(c), aborted: ctx.Done(), abort: abort}
}

// Send writes a frame, without copying its payload.
func (c *Conn) Send(f Frame) error {
	b, err := c.encodeHeader(f, len(f.Payload), 0)
	if err != nil {
		return err
	}
	if len(f.Payload) == 0 {
		_, err := c.Write(b)
		return err
	}
	if t, ok := c.raw.(*net.TCPConn); ok && len(f.Payload) >= bulkBytes {
		return outbound.write(c, t, b, f.Payload)
	}
	return c.writeAll(b, f.Payload)
}

// writeAll writes a frame without pacing.
func (c *Conn) writeAll(head, payload []byte) error {
	if c.batch != nil {
		c.batch.Out.Announce(len(head) + len(payload)) // a lower bound, since TLS adds overhead
	}
	_, err := (&net.Buffers{head, payload}).WriteTo(c.Conn)
	return err
}

// encodeHeader encodes all of a frame except its payload.
func (c *Conn) encodeHeader(f Frame, payload int, file byte) ([]byte, error) {
	b, err := appendFrame(c.out[:0], f, payload, file)
	if err == nil {
		c.out = b
	}
	return b, err
}

// Append adds a frame without a payload to b.
func Append(b []byte, f Frame) ([]byte, error) { return appendFrame(b, f, 0, 0) }

func appendFrame(b []byte, f Frame, payload int, file byte) ([]byte, error) {
	if len(f.Trace)+len(f.Head) > MaxHeadBytes || payload > MaxPayloadBytes {
		return b, fmt.Errorf("a frame of %d and %d bytes is too large", len(f.Head), payload)
	}

	start := len(b)
	// Round up, so that a budget below one millisecond does not become zero.
	budget := min(max((f.Budget+time.Millisecond-1)/time.Millisecond, 0), math.MaxUint32)
	b = binary.BigEndian.AppendUint32(b, uint32(f.Status)<<24|uint32(file)<<16|uint32(len(f.Trace)))
	b = binary.BigEndian.AppendUint32(b, uint32(budget))
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.Head)))
	b = binary.BigEndian.AppendUint32(b, uint32(payload))
	b = append(b, 0, 0, 0, 0)
	b = append(append(b, f.Trace...), f.Head...)
	binary.BigEndian.PutUint32(b[start+frameBytes-4:], checksum(b[start:]))
	return b, nil
}

// checksum returns the CRC-32C of an encoded frame header, skipping the checksum field.
func checksum(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:frameBytes-4], castagnoli), castagnoli, b[frameBytes:])
}

// Receive reads a frame except for its payload, and returns the payload's length. The caller must
// then read the payload with ReceivePayload. The frame's Trace and Head are valid until the next
// call of Receive.
func (c *Conn) Receive() (f Frame, payload int, err error) {
	var fixed [frameBytes]byte
	if _, err := io.ReadFull(c.in, fixed[:]); err != nil {
		return f, 0, err
	}

	trace := int(binary.BigEndian.Uint16(fixed[2:]))
	head := binary.BigEndian.Uint32(fixed[8:])
	bulk := binary.BigEndian.Uint32(fixed[12:])
	if uint64(trace)+uint64(head) > MaxHeadBytes || bulk > MaxPayloadBytes {
		return f, 0, ErrDamaged
	}

	b := make([]byte, frameBytes+trace+int(head))
	copy(b, fixed[:])
	if _, err := io.ReadFull(c.in, b[frameBytes:]); err != nil {
		return f, 0, unexpectedEOF(err)
	}
	if checksum(b) != binary.BigEndian.Uint32(fixed[frameBytes-4:]) {
		return f, 0, ErrDamaged
	}

	f.Status, f.Budget = fixed[0], time.Duration(binary.BigEndian.Uint32(fixed[4:]))*time.Millisecond
	f.Trace, f.Head = b[frameBytes:frameBytes+trace:frameBytes+trace], b[frameBytes+trace:]
	if fixed[1] != 0 {
		return f, int(bulk), c.files.expect(f.Trace)
	}
	return f, int(bulk), nil
}

// FromFile reports whether the payload of the current frame comes from a local process of the same
// user: in a file or, on a socket that takes no descriptors, in its place.
func (c *Conn) FromFile() bool { return c.sameUser && (c.files == nil || c.files.expected()) }

// ReceivePayload fills p with the payload of the current frame.
func (c *Conn) ReceivePayload(p []byte) error {
	if c.files.expected() {
		return c.files.read(p)
	}
	_, err := io.ReadFull(c.in, p)
	return unexpectedEOF(err)
}

// ReceiveSlowly is like ReceivePayload, but has no overall deadline. The read fails if no byte
// arrives for the given duration.
func (c *Conn) ReceiveSlowly(p []byte, silence time.Duration) error {
	if c.files.expected() {
		return c.files.read(p)
	}
	for len(p) > 0 {
		if err := c.SetReadDeadline(time.Now().Add(silence)); err != nil {
			return err
		}
		n, err := c.in.Read(p)
		if p = p[n:]; err != nil && len(p) > 0 {
			return unexpectedEOF(err)
		}
	}
	return nil
}

// unexpectedEOF converts io.EOF, so that a truncated frame does not look like a clean close between
// frames.
func unexpectedEOF(err error) error {
	if err == io.EOF { //nolint:errorlint // io.ReadFull wraps nothing
		return io.ErrUnexpectedEOF
	}
	return err
}
