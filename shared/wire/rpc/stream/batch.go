package stream

import (
	"net"
	"sync"
	"sync/atomic"
)

// batchBytes is the maximum number of bytes that a batched connection reads or writes in one system
// call.
const batchBytes = 256 << 10

var batches = sync.Pool{New: func() any { return new([batchBytes]byte) }}

// batched is a buffering layer between TLS and TCP. TLS makes a system call for each 16 KiB record,
// which costs more than the encryption. The buffering layer combines many records into one system
// call, and borrows buffers from a pool only while they hold data. One goroutine may read while
// another writes.
type batched struct {
	net.Conn
	// The counter `announced` is a lower bound on the number of bytes that the writer will write
	// without pausing.
	announced atomic.Int64
	unsent    []byte

	// The field `in` is the pooled buffer that holds the unread bytes. The flag `more` is true if the
	// last read filled its buffer, so that more bytes are probably waiting.
	in     *[batchBytes]byte
	unread []byte
	more   bool
}

// Batched wraps a TCP connection so that TLS on top of it makes fewer system calls. Other kinds of
// connection are returned unchanged.
func Batched(c net.Conn) net.Conn {
	if _, ok := c.(*net.TCPConn); !ok {
		return c
	}
	return &batched{Conn: c}
}

// NetConn returns the wrapped connection.
func (b *batched) NetConn() net.Conn { return b.Conn }

// Write implements io.Writer. The buffer is flushed once the number of bytes in b.announced has
// been written, so callers need not flush.
func (b *batched) Write(p []byte) (int, error) {
	last := b.announced.Add(-int64(len(p))) <= 0
	if len(b.unsent)+len(p) > batchBytes {
		if err := b.flush(); err != nil {
			return 0, err
		}
	}
	if b.unsent == nil {
		if last || len(p) > batchBytes {
			return b.Conn.Write(p)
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

func (b *batched) flush() error {
	if b.unsent == nil {
		return nil
	}
	_, err := b.Conn.Write(b.unsent)
	batches.Put((*[batchBytes]byte)(b.unsent[:batchBytes]))
	b.unsent = nil
	return err
}

// Read implements io.Reader.
func (b *batched) Read(p []byte) (n int, err error) {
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
