// Package httpdeadline gives each request on a keep-alive connection its own deadlines.
//
// fasthttp sets one deadline for the request line and headers, and another before sending the
// response. All other reads and writes run under whichever deadline was set last, possibly for the
// previous request. After an idle period, the server could therefore no longer write "100
// Continue".
package httpdeadline

import (
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// Renew makes srv restart the given timeout for each of these steps: reading the first byte of a
// body, writing "100 Continue" or an error response, and draining a body that the handler did not
// read. Call Renew after the handlers of srv are set.
//
// A connection that times out before its first request is closed without a response. Clients keep
// such spare connections in their pools, and would take the error for the answer to their next
// request.
func Renew(srv *fasthttp.Server, stall time.Duration) {
	srv.HeaderReceived = func(h *fasthttp.RequestHeader) (c fasthttp.RequestConfig) {
		if n := h.ContentLength(); n > 0 || n == -1 {
			c.ReadTimeout = stall
		}
		return c
	}

	expect := srv.ExpectHandler
	srv.ExpectHandler = func(c *fasthttp.RequestCtx) int {
		status := fasthttp.StatusContinue
		if expect != nil {
			status = expect(c)
		}
		// Here and below, a failure to set the deadline surfaces in the next read or write.
		_ = c.Conn().SetDeadline(time.Now().Add(stall))
		return status
	}

	refuse := srv.ErrorHandler
	srv.ErrorHandler = func(c *fasthttp.RequestCtx, err error) {
		//nolint:errorlint // fasthttp wraps the error once a request has begun
		if e, ok := err.(net.Error); ok && e.Timeout() && len(c.Request.Header.RawHeaders()) == 0 {
			c.Conn().Close()
			return
		}
		refuse(c, err)
		_ = c.Conn().SetWriteDeadline(time.Now().Add(stall))
	}

	serve := srv.Handler
	srv.Handler = func(c *fasthttp.RequestCtx) {
		serve(c)
		if c.RequestBodyStream() != nil {
			_ = c.Conn().SetReadDeadline(time.Now().Add(stall))
		}
	}
}
