package httpd

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"
)

// TestStallTimeoutCountsFromTheLastByte sends one block to clients that pause between reads.
func TestStallTimeoutCountsFromTheLastByte(t *testing.T) {
	const size = 1 << 20
	piece := int64(4 << 10)
	if runtime.GOOS == "windows" {
		piece = drainBytes
	}

	proxy := []Field{{"X-Forwarded-For", "192.0.2.1"}}
	for _, c := range []struct {
		pause    time.Duration
		headers  []Field
		complete bool
	}{{time.Second, nil, true}, {59 * time.Second, nil, true}, {76 * time.Second, nil, false}, {599 * time.Second, proxy, true}, {13 * time.Minute, proxy, false}} {
		synctest.Test(t, func(t *testing.T) {
			socket, client := net.Pipe()
			go func() {
				defer socket.Close()
				var exchange fasthttp.RequestCtx
				exchange.Init2(&conn{Conn: socket}, nil, false)
				resp := &Response{Status: http.StatusOK, Stream: io.NopCloser(bytes.NewReader(make([]byte, size))), Length: size}
				New(Config{}, answer{}, slog.New(slog.DiscardHandler)).write(&exchange, &Request{Headers: c.headers}, resp)
				if _, err := io.Copy(exchange.Conn(), exchange.Response.BodyStream()); (err == nil) != c.complete {
					t.Errorf("%+v: got error %v, want complete = %t", c, err, c.complete)
				}
			}()

			for err := error(nil); err == nil; time.Sleep(c.pause) {
				_, err = io.CopyN(io.Discard, client, piece)
			}
		})
	}
}
