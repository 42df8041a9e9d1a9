package lifecycletest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// Exchange is one HTTP request with its expected responses.
type Exchange struct {
	Name  string
	Steps []Step
	// Last is true if the server closes the connection after the response.
	Last bool
}

// Step is one part of an Exchange. The client sleeps for the duration Step.Rest, writes Step.Send,
// and expects a response with the status Step.Want, unless Step.Want is 0.
type Step struct {
	Rest time.Duration
	Send string
	Want int
}

// AnswersAfterPauses checks that a server answers the second request on a connection, for every
// pair of exchanges and every idle pause between the two, and that it closes an unused connection
// without a response. The test uses a fake clock. Each call of the function `begin` must return the
// Serve method of a new server.
func AnswersAfterPauses(t *testing.T, begin func() (serve func(context.Context, net.Listener) error), pauses []time.Duration, all []Exchange) {
	t.Helper()
	// Goroutines that outlive a server, such as the clock for its Date header, must start outside the
	// synctest bubbles.
	OverPipes(t, begin(), func(dial func() net.Conn, _ func()) {
		if err := runExchanges(dial(), 0, all[0]); err != nil {
			t.Fatal(err)
		}
	})

	synctest.Test(t, func(t *testing.T) {
		OverPipes(t, begin(), func(dial func() net.Conn, _ func()) {
			unused := dial()
			defer unused.Close()
			if answer, err := io.ReadAll(unused); err != nil || len(answer) > 0 {
				t.Errorf("a connection without a request got %q, %v", answer, err)
			}
		})
		time.Sleep(time.Hour) // lets the server's remaining goroutines exit
	})

	for _, first := range all {
		if first.Last {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			OverPipes(t, begin(), func(dial func() net.Conn, _ func()) {
				for _, pause := range pauses {
					for _, second := range all {
						if err := runExchanges(dial(), pause, first, second); err != nil {
							t.Errorf("%s, %s after %s: %v", second.Name, pause, first.Name, err)
						}
					}
				}
			})
			time.Sleep(time.Hour) // lets the server's remaining goroutines exit
		})
	}
}

// OverPipes runs a server while the callback talks to the server over in-memory connections, which
// work in a synctest bubble. The callback can call `stop` to begin the server's shutdown early.
func OverPipes(t *testing.T, serve func(context.Context, net.Listener) error, do func(dial func() net.Conn, stop func())) {
	t.Helper()
	ctx, end := context.WithCancel(t.Context())
	ln := newPipes(1)
	served := make(chan error, 1)
	go func() { served <- serve(ctx, ln) }()
	do(func() net.Conn {
		client, server := net.Pipe()
		ln.accepts <- server
		return client
	}, end)
	end()
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// runExchanges runs exchanges over one connection, with a pause between them.
func runExchanges(c net.Conn, pause time.Duration, all ...Exchange) error {
	sends := make(chan string, 100)
	go func() { // a write to a pipe blocks until it is read
		for s := range sends {
			_, _ = io.WriteString(c, s)
		}
	}()
	defer c.Close()
	defer close(sends)

	answers := bufio.NewReader(c)
	for i, e := range all {
		if i > 0 {
			time.Sleep(pause)
		}
		for _, s := range e.Steps {
			time.Sleep(s.Rest)
			sends <- s.Send
			if s.Want == 0 {
				continue
			}
			if got, err := status(answers, s.Send); err != nil || got != s.Want {
				return fmt.Errorf("status %d, %w; want %d", got, err, s.Want)
			}
		}
	}
	return nil
}

// status reads the whole response to the given request, and returns the status code.
func status(answers *bufio.Reader, sent string) (int, error) {
	to := &http.Request{Method: http.MethodGet}
	if len(sent) > 4 && sent[:4] == http.MethodHead {
		to.Method = http.MethodHead
	}
	resp, err := http.ReadResponse(answers, to)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, err
}

// pipes is a listener for in-memory connections.
type pipes struct {
	accepts chan net.Conn
	closed  chan struct{}
	port    int
}

func newPipes(port int) *pipes {
	return &pipes{accepts: make(chan net.Conn), closed: make(chan struct{}), port: port}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepts:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *pipes) Close() error {
	select {
	case <-p.closed:
		return net.ErrClosed
	default:
		close(p.closed)
		return nil
	}
}

// Addr implements net.Listener.
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: p.port} }
