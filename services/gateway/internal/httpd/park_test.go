package httpd

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
	"hangar.example/hangar.git/internal/test/require"
)

// waits is a handler whose every request waits, and takes a while to answer when
// it is over.
type waits struct{ answer }

func (w waits) Serve(context.Context, *Request) *Response { return &Response{Park: w} }

func (waits) Until() time.Time { return time.Now().Add(time.Hour) }

func (waits) Start(func()) {}

func (waits) Resume(ctx context.Context, _ *Request, _ bool) *Response {
	select {
	case <-ctx.Done():
		return &Response{Status: http.StatusServiceUnavailable}
	case <-time.After(30 * time.Second): // the work of the answer
		return &Response{Status: http.StatusNotModified}
	}
}

func (waits) End(bool) {}

// onFakeClock runs test on a connection to a server, in a synctest bubble.
func onFakeClock(t *testing.T, cfg Config, h Handler, test func(t *testing.T, c net.Conn, stop func())) {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	// fasthttp's clock for the Date field outlives the server, so it has to start outside the bubble.
	lifecycletest.OverPipes(t, New(cfg, answer{}, log).Serve, func(dial func() net.Conn, _ func()) {
		c := dial()
		defer c.Close()
		wantStatus(t, c, http.StatusNoContent)
	})
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets the server's background goroutines end
		lifecycletest.OverPipes(t, New(cfg, h, log).Serve, func(dial func() net.Conn, stop func()) {
			c := dial()
			defer c.Close()
			test(t, c, stop)
		})
	})
}

// wantStatus sends a GET and checks the status of the response.
func wantStatus(t *testing.T, c net.Conn, want int) {
	t.Helper()
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Error(err)
		return
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Error(err)
		return
	}
	if resp.Body.Close(); resp.StatusCode != want {
		t.Errorf("status %d, want %d", resp.StatusCode, want)
	}
}

// TestWhoWaitsHasItsGrace: a stopping server lets a request that waited finish
// its answer, although no connection of the server's own is left.
func TestWhoWaitsHasItsGrace(t *testing.T) {
	onFakeClock(t, Config{Grace: time.Minute}, waits{}, func(t *testing.T, c net.Conn, stop func()) {
		time.AfterFunc(time.Second, stop)
		wantStatus(t, c, http.StatusNotModified)
	})
}

// TestPolledConnectionIdles: a connection on which a request has waited is kept alive like any
// other, and is closed without a response.
func TestPolledConnectionIdles(t *testing.T) {
	cfg := Config{HeaderTimeout: time.Second, IdleTimeout: time.Minute}
	onFakeClock(t, cfg, atOnce{}, func(t *testing.T, c net.Conn, _ func()) {
		wantStatus(t, c, http.StatusNotModified)
		time.Sleep(3 * cfg.HeaderTimeout)
		wantStatus(t, c, http.StatusNotModified)
		began := time.Now()
		if rest, err := io.ReadAll(c); len(rest) > 0 || err != nil || time.Since(began) != cfg.IdleTimeout {
			t.Errorf("the connection ended after %v with %v and %q", time.Since(began), err, rest)
		}
	})
}

// atOnce is a handler whose every request waits for nothing.
type atOnce struct{ answer }

func (a atOnce) Serve(context.Context, *Request) *Response { return &Response{Park: a} }

func (atOnce) Until() time.Time { return time.Now().Add(time.Hour) }

func (atOnce) Start(wake func()) { wake() }

func (atOnce) Resume(context.Context, *Request, bool) *Response {
	return &Response{Status: http.StatusNotModified}
}

func (atOnce) End(bool) {}

// TestConnectionWaitsOften: each wait of a connection leaves nothing behind on it.
func TestConnectionWaitsOften(t *testing.T) {
	s, addr := serve(t, atOnce{})
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for i := range 20 {
		if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatalf("request %d: %v", i, err)
		}
		resp.Body.Close()
	}
	// fasthttp says last of all that it has let go of a connection.
	var open []net.Conn
	require.Eventually(t, "one open connection, and none parked", func() error {
		open = s.conns.list()
		return require.That(len(open) == 1 && s.Parked() == 0, "%d are open and %d parked", len(open), s.Parked())
	}, require.Within(10*time.Second))
	if _, deep := open[0].(*resumed).Conn.(*resumed); deep {
		t.Error("a connection that waited twice is wrapped twice")
	}
}

func (t *connTable) list() []net.Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.used))
}

// large is a handler with an answer that no socket takes at once.
type large struct {
	answer
	sent chan struct{}
}

func (l large) Serve(context.Context, *Request) *Response {
	return &Response{Status: http.StatusOK, Body: make([]byte, 32<<20), Done: func(int64, error) { close(l.sent) }}
}

// TestLargeBodyIsHeldUntilSent: an answer counts as under way, and what it holds
// as held, until its client has taken it.
func TestLargeBodyIsHeldUntilSent(t *testing.T) {
	h := large{sent: make(chan struct{})}
	s, addr := serve(t, h)
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	resp, err := http.ReadResponse(in, nil) // the body is on its way
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	select {
	case <-h.sent:
		t.Error("done before the client has it")
	default:
	}
	if s.Active() != 1 {
		t.Errorf("%d requests are under way", s.Active())
	}
	n, err := io.Copy(io.Discard, resp.Body)
	if n != 32<<20 || err != nil {
		t.Errorf("%d bytes, %v", n, err)
	}
	<-h.sent
}

// serve starts a server that ends with the test.
func serve(t *testing.T, h Handler) (s *Server, addr string) {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s = New(Config{Grace: time.Minute}, h, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, ln) }()
	t.Cleanup(func() {
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return s, ln.Addr().String()
}
