package httpd

import (
	"context"
	"net"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/connlimit"
)

// disconnectPoll is the interval at which a request checks whether its client has disconnected.
const disconnectPoll = time.Second

// disconnectWatch cancels a request whose client has closed the connection. fasthttp does not
// report closed connections to handlers. The requests of a connection share one timer, so a request
// that ends within disconnectPoll costs neither a timer nor a system call.
type disconnectWatch struct {
	mu     sync.Mutex // guards the fields below
	socket net.Conn
	cancel context.CancelFunc // nil between requests
	began  time.Time
	armed  bool
}

// watchDisconnect watches the request that has begun on c, until stop is called.
func watchDisconnect(c net.Conn, began time.Time, cancel context.CancelFunc) *disconnectWatch {
	base, _ := connlimit.Find[*conn](c) // Serve wraps every connection
	w := &base.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	w.socket, w.cancel, w.began = c, cancel, began
	if !w.armed {
		w.arm(disconnectPoll)
	}
	return w
}

func (w *disconnectWatch) arm(delay time.Duration) {
	w.armed = true
	time.AfterFunc(delay, w.poll)
}

func (w *disconnectWatch) poll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armed = false
	switch age := time.Since(w.began); {
	case w.cancel == nil:
	case age < disconnectPoll: // the timer was set for an earlier request
		w.arm(disconnectPoll - age)
	case hungUp(w.socket):
		w.cancel()
	default:
		w.arm(disconnectPoll)
	}
}

func (w *disconnectWatch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancel = nil
}
