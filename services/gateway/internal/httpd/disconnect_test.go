package httpd

import (
	"context"
	"io"
	"log/slog"
	"net"
	"runtime"
	"testing"
	"time"
)

// working is a handler that runs until its client disconnects.
type working struct{ began, ended chan struct{} }

func (w working) Serve(ctx context.Context, r *Request) *Response {
	if r.RawPath == "/quick" {
		return &Response{Status: 200}
	}
	close(w.began)
	<-ctx.Done()
	close(w.ended)
	return &Response{Status: 200}
}

func (working) Expect(context.Context, *Request) *Response { return nil }
func (working) Fail(*Request, Problem) *Response           { return &Response{Status: 500} }

func TestClientDisconnectCancelsTheRequest(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells that a client has gone")
	}

	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	w := working{make(chan struct{}), make(chan struct{})}
	go func() { served <- New(Config{Grace: time.Second}, w, slog.New(slog.DiscardHandler)).Serve(ctx, ln) }()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	// The second request inherits the timer of the first.
	if _, err := io.WriteString(c, "GET /quick HTTP/1.1\r\nHost: h\r\n\r\nGET / HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Fatal(err)
	}

	<-w.began
	c.Close()
	select {
	case <-w.ended:
	case <-time.After(time.Minute):
		t.Error("the work goes on without its client")
	}

	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
