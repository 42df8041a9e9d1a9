package httpd

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// streams is a handler that responds with a stream, and reports how the response ended.
type streams struct {
	answer
	body string
	done chan error
}

func (s streams) Serve(context.Context, *Request) *Response {
	return &Response{
		Status: http.StatusOK, Header: []Field{{"Content-Type", "Content-Length: 0"}}, Length: int64(len(s.body)),
		Stream: io.NopCloser(strings.NewReader(s.body)), Done: func(_ int64, err error) { s.done <- err },
	}
}

// TestLongResponses: a response that is too long for fasthttp's int arrives complete, with its
// Content-Length.
func TestLongResponses(t *testing.T) {
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	h := streams{body: strings.Repeat("0123456789", 30_000), done: make(chan error, 1)}
	s := New(Config{Grace: time.Minute}, h, slog.New(slog.DiscardHandler))
	s.longest = 100
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, ln) }()

	for _, method := range []string{http.MethodHead, http.MethodGet, http.MethodGet} {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+ln.Addr().String(), nil)
		if err != nil {
			t.Fatal(err)
		}

		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}

		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		want := h.body
		if method == http.MethodHead {
			want = ""
		}
		if err != nil || string(body) != want || resp.ContentLength != int64(len(h.body)) || resp.Header.Get("Content-Type") != "Content-Length: 0" {
			t.Errorf("%s: %d bytes, announced %d, %v, %v", method, len(body), resp.ContentLength, resp.Header, err)
		}
		if err := <-h.done; err != nil {
			t.Errorf("%s ended with %v", method, err)
		}
	}

	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
