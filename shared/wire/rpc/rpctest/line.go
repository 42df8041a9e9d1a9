package rpctest

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Line is a TCP proxy that injects network faults. The proxy forwards the connections that arrive
// at Addr until the test ends. A Line is safe for concurrent use.
type Line struct {
	ln      net.Listener
	to      string
	running sync.WaitGroup
	closed  chan struct{}

	// Cut is the number of bytes after which the proxy closes a connection, repeatedly. Damage is the
	// number of bytes between two flipped bits. Rate limits the bytes per second, summed over both
	// directions of all connections. A value of 0 disables the respective fault.
	Cut, Damage, Rate atomic.Int64

	passed atomic.Int64
	paused sync.RWMutex // locked for writing during a pause
	mu     sync.Mutex
	free   time.Time             // when the next byte may pass; guarded by mu
	open   map[net.Conn]struct{} // guarded by mu; nil once closed
}

// NewLine returns a proxy for the given local address, with no faults enabled.
func NewLine(t testing.TB, to string) *Line {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &Line{ln: ln, to: to, open: make(map[net.Conn]struct{}), closed: make(chan struct{})}
	l.running.Go(l.accept)
	t.Cleanup(l.close)
	return l
}

// Addr returns the address on which the proxy listens.
func (l *Line) Addr() string { return l.ln.Addr().String() }

// Passed returns the number of bytes that the proxy has read for forwarding.
func (l *Line) Passed() int64 { return l.passed.Load() }

// Pause holds back all traffic until resume is called, which must happen before the test ends.
// Further calls of resume do nothing.
func (l *Line) Pause() (resume func()) {
	l.paused.Lock()
	return sync.OnceFunc(l.paused.Unlock)
}

func (l *Line) accept() {
	for {
		from, err := l.ln.Accept()
		if err != nil {
			return
		}
		to, err := new(net.Dialer).DialContext(context.Background(), "tcp", l.to)
		if err != nil || !l.track(from, to) {
			_ = from.Close() // the target is down, or the proxy is closed
			continue
		}
		l.running.Go(func() { l.forward(from, to) })
		l.running.Go(func() { l.forward(to, from) })
	}
}

// track registers connections for cleanup. If the proxy is already closed, track closes the
// connections and returns false.
func (l *Line) track(some ...net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range some {
		if l.open == nil {
			_ = c.Close() // the connection was never used
			continue
		}
		l.open[c] = struct{}{}
	}
	return l.open != nil
}

// errCut ends a connection when the byte count in Line.Cut is reached.
var errCut = errors.New("cut")

// forward copies one direction of a connection until either end closes or the byte count in
// Line.Cut is reached.
func (l *Line) forward(from, to net.Conn) {
	b := make([]byte, 16<<10)
	var err error
	for err == nil {
		var n int
		n, err = from.Read(b)
		before := l.passed.Add(int64(n)) - int64(n)
		l.throttle(n)
		if every := l.Damage.Load(); every > 0 && n > 0 && before/every != (before+int64(n))/every {
			b[n/2] ^= 1
		}
		if every := l.Cut.Load(); every > 0 && before/every != (before+int64(n))/every {
			n, err = n/2, errCut
		}

		l.paused.RLock()
		_, failed := to.Write(b[:n])
		l.paused.RUnlock()
		if failed != nil {
			err = failed
		}
	}

	_, _ = from.Close(), to.Close() // this also ends the other direction
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, from)
}

// throttle sleeps for the time that n bytes take at Rate.
func (l *Line) throttle(n int) {
	rate := l.Rate.Load()
	if rate <= 0 {
		return
	}

	l.mu.Lock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}

	l.free = l.free.Add(time.Duration(n) * time.Second / time.Duration(rate))
	until := l.free
	l.mu.Unlock()

	passing := time.NewTimer(time.Until(until))
	defer passing.Stop()

	select {
	case <-passing.C:
	case <-l.closed:
	}
}

func (l *Line) close() {
	l.mu.Lock()
	for c := range l.open {
		_ = c.Close() // ends the goroutines that forward the connection
	}
	l.open = nil
	l.mu.Unlock()
	close(l.closed)
	_ = l.ln.Close() // ends the accept loop
	l.running.Wait()
}
