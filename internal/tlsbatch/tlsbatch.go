// Package tlsbatch is a buffering layer between TLS and TCP. TLS makes a system call for each 16 KiB
// record, which costs more than the encryption. This layer combines many records into one system
// call, and borrows buffers from a pool only while they hold data.
package tlsbatch

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// batchBytes is the maximum number of bytes that a batched connection reads or writes in one system
// call.
const batchBytes = 256 << 10

var batches = sync.Pool{New: func() any { return new([batchBytes]byte) }}

// Writer combines the writes that were announced.
type Writer struct {
	To        io.Writer
	announced atomic.Int64
	unsent    []byte
}

// Announce promises that at least n bytes will be written without a pause, or before Flush.
func (b *Writer) Announce(n int) { b.announced.Store(int64(n)) }

// Conn combines reads and announced writes. One goroutine may read while another writes.
type Conn struct {
	net.Conn
	Out Writer

	// The field `in` is the pooled buffer that holds the unread bytes. The flag `more` is true if the
	// last read filled its buffer, so that more bytes are probably waiting.
	in     *[batchBytes]byte
	unread []byte
	more   bool
}

// Wrap adds the layer to a TCP connection. Other kinds of connection are returned unchanged.
func Wrap(c net.Conn) net.Conn {
	if _, ok := c.(*net.TCPConn); !ok {
		return c
	}
	return newConn(c)
}

func newConn(c net.Conn) *Conn { return &Conn{Conn: c, Out: Writer{To: c}} }

// NetConn returns the wrapped connection.
func (b *Conn) NetConn() net.Conn { return b.Conn }

// Write implements io.Writer.
func (b *Conn) Write(p []byte) (int, error) { return b.Out.Write(p) }

// Write implements io.Writer. It flushes once the announced bytes have been written.
func (b *Writer) Write(p []byte) (int, error) {
	last := b.announced.Add(-int64(len(p))) <= 0
	if len(b.unsent)+len(p) > batchBytes {
		if err := b.flush(); err != nil {
			return 0, err
		}
	}
	if b.unsent == nil {
		if last || len(p) > batchBytes {
			return b.To.Write(p)
		}
		b.unsent = batches.Get().(*[batchBytes]byte)[:0]
	}

	b.unsent = append(b.unsent, p...)
	if last {
		if err := b.flush(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// Flush writes the buffered data, and withdraws the announcement.
func (b *Writer) Flush() error {
	b.Announce(0)
	return b.flush()
}

func (b *Writer) flush() error {
	if b.unsent == nil {
		return nil
	}
	_, err := b.To.Write(b.unsent)
	batches.Put((*[batchBytes]byte)(b.unsent[:batchBytes]))
	b.unsent = nil
	return err
}

// Read implements io.Reader.
func (b *Conn) Read(p []byte) (n int, err error) {
	if b.in == nil && !b.more {
		n, err = b.Conn.Read(p)
		b.more = n == len(p)
		return n, err
	}
	if b.in == nil {
		b.in = batches.Get().(*[batchBytes]byte)
		n, err = b.Conn.Read(b.in[:]) // TCP returns bytes or an error, never both
		b.unread, b.more = b.in[:n], n == batchBytes
	}

	n = copy(p, b.unread)
	b.unread = b.unread[n:]
	if len(b.unread) == 0 {
		batches.Put(b.in)
		b.in, b.unread = nil, nil
	}
	return n, err
}
