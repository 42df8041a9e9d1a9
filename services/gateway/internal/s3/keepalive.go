package s3

import (
	"bytes"
	"context"
	"io"
	"runtime/debug"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Clients and proxies close connections that stay silent, usually after a minute. An operation that
// takes longer than earlyResponseAfter therefore sends its response header early, and then sends a
// space character every keepAliveInterval.
var earlyResponseAfter, keepAliveInterval = 10 * time.Second, 10 * time.Second

// slowOperation is an operation that may outlast a client's timeout.
type slowOperation func(context.Context) (*httpd.Response, error)

// slowResult is the result of a slowOperation.
type slowResult struct {
	resp *httpd.Response
	err  error
}

// serveWithKeepAlive runs an operation and returns its response, if the operation finishes within
// earlyResponseAfter. If the operation takes longer, the client gets status 200, the version ids from
// early and the XML declaration at once, followed later by the result or an error document. S3 behaves the
// same way, and S3 clients look for errors in responses with status 200. If the client disconnects, the
// operation is canceled.
func (a *API) serveWithKeepAlive(c *call, early *objects.EarlyIDs, do slowOperation) (*httpd.Response, error) {
	if !c.req.Chunks {
		return do(c.ctx)
	}

	ctx, cancel := context.WithCancel(c.ctx)
	done := make(chan slowResult, 1)
	go func() { done <- a.runRecovering(ctx, c, do) }()
	select {
	case out := <-done:
		cancel()
		return out.resp, out.err
	case <-time.After(earlyResponseAfter):
	}

	versionID, sourceVersionID, ok := early.Announce(ctx)
	if !ok { // only the commit is left, or the metadata is unavailable
		out := <-done
		cancel()
		return out.resp, out.err
	}

	resp := c.respondBody(xmlType, nil)
	resp.Set(hdrVersion, versionID)
	resp.Set(hdrFromVersion, sourceVersionID)
	resp.Stream, resp.Length = &keepAliveReader{c: c, cancel: cancel, done: done, rest: []byte(s3xml.Declaration)}, -1
	return resp, nil
}

// runRecovering runs an operation and converts a panic into an error, as the HTTP server does for
// panics on the request's goroutine.
func (a *API) runRecovering(ctx context.Context, c *call, do slowOperation) (out slowResult) {
	defer func() {
		if p := recover(); p != nil {
			a.Log.ErrorContext(ctx, "request panicked", "request", c.req.ID, "panic", p, "stack", string(debug.Stack()))
			out = slowResult{err: fault.New(fault.Internal, "panicked")}
		}
	}()
	out.resp, out.err = do(ctx)
	return out
}

// keepAliveReader is a response body that yields spaces until the operation has finished, and then
// yields the operation's result.
type keepAliveReader struct {
	c      *call
	cancel context.CancelFunc
	done   chan slowResult // nil once the result has been received
	rest   []byte          // bytes not yet read
}

// Read implements io.Reader.
func (r *keepAliveReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.done == nil {
		return 0, io.EOF
	}

	if len(r.rest) == 0 {
		select {
		case out := <-r.done:
			r.done = nil
			if out.err != nil {
				out.resp = r.c.api.answer(&exchange{r.c.request, r.c.caller, r.c}, out.err)
			}
			r.rest = bytes.TrimPrefix(out.resp.Body, []byte(s3xml.Declaration))
		case <-time.After(keepAliveInterval):
			r.rest = []byte{' '}
		}
	}

	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Close cancels the operation if it is still running, and waits for it to return.
func (r *keepAliveReader) Close() error {
	r.cancel()
	if r.done != nil {
		<-r.done
		r.done = nil
	}
	return nil
}
