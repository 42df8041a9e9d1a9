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

	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
)

// busy is a handler that, depending on the request, reads or rejects the body, delays, streams or
// waits.
type busy struct{ answer }

func (busy) Serve(_ context.Context, r *Request) *Response {
	switch r.RawPath {
	case "/slow":
		time.Sleep(2 * time.Minute)
		return &Response{Status: http.StatusOK}
	case "/stream":
		return &Response{Status: http.StatusOK, Stream: io.NopCloser(strings.NewReader("abc")), Length: 3}
	case "/wait":
		return &Response{Park: &waitsMinutes{until: time.Now().Add(5 * time.Minute)}}
	}

	if r.Body != nil {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return &Response{Status: http.StatusRequestTimeout}
		}
	}
	return &Response{Status: http.StatusOK, Body: []byte("abc")}
}

func (busy) Expect(_ context.Context, r *Request) *Response {
	switch r.RawPath {
	case "/refused":
		return &Response{Status: http.StatusForbidden}
	case "/pondered":
		time.Sleep(2 * time.Minute)
	}
	return nil
}

type waitsMinutes struct{ until time.Time }

func (w *waitsMinutes) Until() time.Time { return w.until }
func (*waitsMinutes) Start(func())       {}
func (*waitsMinutes) End(bool)           {}
func (*waitsMinutes) Resume(_ context.Context, _ *Request, over bool) *Response {
	if !over {
		return nil
	}
	return &Response{Status: http.StatusNotModified}
}

// TestDeadlinesBelongToOneRequest checks that the second request on a keep-alive connection gets
// the same timeouts as the first request.
func TestDeadlinesBelongToOneRequest(t *testing.T) {
	const (
		late = 25 * time.Second // within the header timeout
		rest = 55 * time.Second // within the body's idle timeout
		put  = "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 6\r\n"
		ask  = "Expect: 100-continue\r\n\r\n"
	)

	one := func(name, send string, want int) lifecycletest.Exchange {
		return lifecycletest.Exchange{Name: name, Steps: []lifecycletest.Step{{Send: send, Want: want}}}
	}
	last := func(e lifecycletest.Exchange) lifecycletest.Exchange { e.Last = true; return e }
	steps := func(name string, s ...lifecycletest.Step) lifecycletest.Exchange {
		return lifecycletest.Exchange{Name: name, Steps: s}
	}

	all := []lifecycletest.Exchange{
		one("GET", "GET /a HTTP/1.1\r\nHost: h\r\n\r\n", 200),
		one("HEAD", "HEAD /a HTTP/1.1\r\nHost: h\r\n\r\n", 200),
		one("a stream", "GET /stream HTTP/1.1\r\nHost: h\r\n\r\n", 200),
		one("a wait", "GET /wait HTTP/1.1\r\nHost: h\r\n\r\n", 304),
		one("PUT", put+"\r\nabcdef", 200),
		one("PUT in chunks", "PUT /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n", 200),
		steps("PUT that asks", lifecycletest.Step{Send: put + ask, Want: 100}, lifecycletest.Step{Send: "abcdef", Want: 200}),
		steps("PUT that rests", lifecycletest.Step{Send: put}, lifecycletest.Step{Rest: late, Send: "\r\n"},
			lifecycletest.Step{Rest: rest, Send: "abc"}, lifecycletest.Step{Rest: rest, Send: "def", Want: 200}),
		steps("PUT that asks and rests", lifecycletest.Step{Send: put}, lifecycletest.Step{Rest: late, Send: ask, Want: 100},
			lifecycletest.Step{Rest: rest, Send: "abc"}, lifecycletest.Step{Rest: rest, Send: "def", Want: 200}),
		steps("PUT that is long thought about", lifecycletest.Step{Send: strings.Replace(put, "/a", "/pondered", 1) + ask, Want: 100},
			lifecycletest.Step{Rest: rest, Send: "abcdef", Want: 200}),
		steps("PUT whose body nobody reads", lifecycletest.Step{Send: strings.Replace(put, "/a", "/slow", 1) + "\r\na", Want: 200}, lifecycletest.Step{Rest: late, Send: "bcdef"}),
		last(one("a refused PUT", strings.Replace(put, "/a", "/refused", 1)+ask, 403)),
		last(one("half a head", "GET /a HTTP/1.1\r\n", 418)),
		last(one("no HTTP", "nonsense\r\n\r\n", 418)),
		last(one("an unknown method", "BREW /a HTTP/1.1\r\nHost: h\r\n\r\n", 418)),
		last(one("long headers", "GET /a HTTP/1.1\r\nHost: h\r\nx: "+strings.Repeat("x", 20<<10)+"\r\n\r\n", 418)),
	}

	pauses := []time.Duration{0, 5 * time.Second, 31 * time.Second, 59 * time.Second, 61 * time.Second, 2 * time.Minute, 179 * time.Second}
	lifecycletest.AnswersAfterPauses(t, func() func(context.Context, net.Listener) error {
		return New(Config{Grace: time.Minute}, busy{}, slog.New(slog.DiscardHandler)).Serve
	}, pauses, all)
}
