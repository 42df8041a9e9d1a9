package httpd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"time"

	"github.com/valyala/fasthttp"

	"hangar.example/hangar.git/internal/tlsbatch"
	"hangar.example/hangar.git/services/gateway/internal/spool"
)

const (
	// spoolPoll is the interval at which a blocked write offers its data to the spool.
	spoolPoll = 100 * time.Millisecond
	// firstPoll replaces the first such interval until a client has promptly accepted fastBytes. It
	// determines how many slow clients can arrive per second.
	firstPoll, fastBytes = 10 * time.Millisecond, 1 << 20
	// stallPolls is how often a blocked write checks for progress within one stall timeout.
	stallPolls = 8
	// maxStall is how long a download may stall while nobody else needs its resources. nginx reads
	// 1 GiB ahead by default, and then nothing until its client has caught up.
	maxStall = 24 * time.Hour
	// drainBytes is the memory that a response needs while it is sent from the spool.
	drainBytes = 16 << 10
	// minUnsent and maxUnsent bound the unsent data that the kernel may queue for a connection.
	minUnsent, maxUnsent = 32 << 10, 4 << 20
	creditPerUnsent      = 8
	maxCredit            = creditPerUnsent * maxUnsent
	// busyRequests is the number of active requests above which a client must first prove fast.
	busyRequests = 32
)

// sender writes a large response to a socket. It works below TLS, where a write can be resumed
// after a timeout. The sender can thus tell a slow client from a stalled one, and move the rest of
// a blocked write to the spool. Only the connection's goroutine uses it.
type sender struct {
	socket net.Conn
	batch  tlsbatch.Writer // combines TLS records, and writes them to the sender
	stall  time.Duration
	wakeAt time.Time // the socket's write deadline

	slotNeeded func() bool // see lease.needed

	overflow     spool.Overflow // nil if the current write cannot be spooled
	memoryNeeded bool           // overflow has reported scarce memory
	backlog      *spool.File    // data that must be sent before any other; may be nil
	draining     *spool.File    // the source of the current write; may be nil

	// credit grows with the data that the client accepts promptly, and unsentLimit follows it.
	credit, unsentLimit int
	began               time.Time // of the current write
}

// begin prepares for a write, which TLS may split into several calls of Write.
func (s *sender) begin(overflow spool.Overflow) {
	s.overflow, s.memoryNeeded = overflow, false
	s.wakeAt = time.Time{}
	s.began = time.Now()
	// Linux would otherwise queue up to 4 MiB for each paused client.
	if limit := max(minUnsent, s.credit/creditPerUnsent); limit != s.unsentLimit {
		s.unsentLimit = limit
		limitUnsent(s.socket, limit)
	}
}

// end completes a write of n bytes.
func (s *sender) end(n int) {
	s.overflow, s.wakeAt = nil, time.Time{}
	if s.backlog != nil || time.Since(s.began) > spoolPoll {
		s.credit /= 2
	} else {
		s.credit = min(s.credit+n, maxCredit)
	}
}

// patience returns how long the current write may be without progress. Only data that counts
// against a budget, of memory or of the spool, may wait for longer than the stall timeout.
func (s *sender) patience() time.Duration {
	spare := s.overflow != nil && !s.memoryNeeded || s.draining != nil && !s.draining.Crowded()
	if spare && !s.slotNeeded() {
		return max(s.stall, maxStall)
	}
	return s.stall
}

// Write implements io.Writer. It fails if the client stalls for too long: see patience.
func (s *sender) Write(p []byte) (sent int, err error) {
	progress := time.Now()
	queued := 0
	for {
		if s.backlog != nil {
			if s.backlog.Append(p[sent:]) {
				return len(p), nil
			}
			if _, err := s.drain(); err != nil {
				return sent, err
			}
			progress = time.Now()
		}

		n, err := s.writeSome(p[sent:])
		sent += n
		if err != nil || sent == len(p) {
			return sent, err
		}

		if s.overflow != nil {
			s.backlog, s.memoryNeeded = s.overflow()
		}

		// A client may read from the kernel's queue for minutes before there is room for more.
		if now := queuedBytes(s.socket); n > 0 || now != queued {
			progress = time.Now()
			queued = now
		} else if stalled := time.Since(progress); s.backlog == nil && stalled >= s.stall && stalled >= s.patience() {
			return sent, os.ErrDeadlineExceeded
		}
	}
}

// writeSome writes as much of p as the socket accepts until the next poll is due.
func (s *sender) writeSome(p []byte) (int, error) {
	if runtime.GOOS == "windows" { // where an interrupted write does not report how much it sent
		if err := s.socket.SetWriteDeadline(time.Now().Add(s.patience())); err != nil {
			return 0, err
		}
		return s.socket.Write(p[:min(len(p), drainBytes)])
	}

	if s.wakeAt.IsZero() {
		interval := s.stall / stallPolls
		if s.overflow != nil {
			interval = min(interval, spoolPoll)
			if s.credit < fastBytes && time.Since(s.began) < firstPoll {
				interval = firstPoll
			}
		}
		s.wakeAt = time.Now().Add(interval)
		if err := s.socket.SetWriteDeadline(s.wakeAt); err != nil {
			return 0, err
		}
	}

	n, err := s.socket.Write(p)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.wakeAt, err = time.Time{}, nil
	}
	return n, err
}

// drain sends the backlog and closes it. After an error, drain returns the number of unsent bytes.
func (s *sender) drain() (unsent int, err error) {
	backlog := s.backlog
	s.backlog, s.overflow, s.draining = nil, nil, backlog
	defer func() { s.draining = nil }()
	defer backlog.Close()
	for buf := make([]byte, drainBytes); backlog.Len() > 0 && err == nil; {
		var n int
		if n, err = backlog.Read(buf); err == nil {
			_, err = s.Write(buf[:n])
		}
	}
	return backlog.Len(), err
}

// spoolingWriter is the spool.Writer to which the source of a large response writes itself.
type spoolingWriter struct {
	*limited
	sender *sender
	tls    bool
}

func (w spoolingWriter) Write(p []byte) (int, error) {
	n, _, err := w.WriteOrSpool(p, nil)
	return n, err
}

// WriteOrSpool implements spool.Writer.
func (w spoolingWriter) WriteOrSpool(p []byte, overflow spool.Overflow) (n int, spooled bool, err error) {
	w.sender.begin(overflow)
	if w.tls {
		w.sender.batch.Announce(len(p))
	}
	n, err = w.limited.Write(p)
	err = cmp.Or(err, w.sender.batch.Flush())
	w.sender.end(n)
	if err != nil && w.sender.backlog != nil {
		w.sender.backlog.Close()
		w.sender.backlog = nil
	}
	return n, w.sender.backlog != nil, err
}

// Drain implements spool.Writer.
func (w spoolingWriter) Drain() error {
	unsent, err := w.sender.drain()
	w.s.account(-int(min(int64(unsent), w.s.sent))) // unsent includes the overhead of TLS
	return err
}

// sendHuge sends a response whose length overflows fasthttp's int, which happens from 2 GiB on
// 32-bit systems. sendHuge hijacks the connection and closes it afterwards. The body is nil for
// HEAD requests.
func (s *Server) sendHuge(c *fasthttp.RequestCtx, length int64, body *stream) {
	h := &c.Response.Header
	h.SetServer(s.app.Config().ServerHeader)
	h.SetConnectionClose()
	h.SetContentLength(0)
	head := bytes.Replace(h.Header(), []byte("\r\nContent-Length: 0\r\n"), fmt.Appendf(nil, "\r\nContent-Length: %d\r\n", length), 1)
	s.parked.running.Add(1) // makes shutdown wait for the hijacked connection
	c.HijackSetNoResponse(true)

	c.Hijack(func(conn net.Conn) {
		defer s.parked.running.Done()
		defer conn.Close()

		err := conn.SetWriteDeadline(time.Now().Add(s.cfg.StallTimeout))
		if err == nil {
			_, err = conn.Write(head)
		}
		if body == nil {
			return // if the header write failed, the client sees the connection close
		}
		if err == nil {
			_, _ = body.WriteTo(conn) // body keeps the error, and Close reports it
		}
		_ = body.Close() // too late to report a failure to close the source
	})
}
