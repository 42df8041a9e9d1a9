package load

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// Trickle uploads size bytes, or downloads if size is 0, at one piece per second until ctx ends. It
// returns the number of bytes transferred, which is small if the server refuses the request.
func (c *Client) Trickle(ctx context.Context, key string, size int, piece []byte) (moved int64, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Host)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // interrupts a blocked read or write

	req := fasthttp.AcquireRequest()
	defer fasthttp.ReleaseRequest(req)

	step := func() (int, error) { return conn.Write(piece) }
	if size > 0 {
		c.prepare(req, fasthttp.MethodPut, key, "", nil)
		req.Header.SetContentLength(size)
	} else {
		c.prepare(req, fasthttp.MethodGet, key, "", nil)
		step = func() (int, error) {
			n, err := io.CopyN(io.Discard, conn, int64(len(piece)))
			return int(n), err
		}
	}

	req.Header.SetRequestURIBytes(req.URI().RequestURI())
	w := bufio.NewWriter(conn)
	if err := errors.Join(req.Header.Write(w), w.Flush()); err != nil {
		return 0, err
	}

	for second := time.Tick(time.Second); ; <-second {
		n, err := step()
		moved += int64(n)
		if err != nil {
			return moved, nil //nolint:nilerr // the end of ctx, or a refusal: moved tells which
		}
	}
}
