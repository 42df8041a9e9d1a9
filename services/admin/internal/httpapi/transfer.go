package httpapi

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gofiber/fiber/v2"
)

const (
	// maxTransfers bounds the concurrent S3 requests that the console forwards, so that connections
	// remain for the Admin API.
	maxTransfers       = (maxConnections - MaxIdleConnections) / 4 * 3
	maxTransfersPerKey = maxTransfers / 3
	// maxDrainBytes is the maximum number of bytes of a refused upload that are read and discarded. A
	// browser shows a network error instead of the response unless the server reads the whole request
	// body. The console uploads 16 MiB per request.
	maxDrainBytes = 32 << 20
	// downloadTimeout bounds one write to the browser. The write may have to wait until a slow
	// browser has read megabytes from the socket buffers.
	downloadTimeout = 10 * time.Minute
)

// transfers counts the forwarded requests in progress. A service account counts as its user.
type transfers struct {
	mu    sync.Mutex
	byKey map[string]int // guarded by mu, as is total
	total int
}

func (t *transfers) acquire(keyID string) (release func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.total >= maxTransfers || t.byKey[keyID] >= maxTransfersPerKey {
		return nil, &apiError{http.StatusServiceUnavailable, "SlowDown", "too many uploads and downloads are running in the console: try again later"}
	}
	if t.byKey == nil {
		t.byKey = map[string]int{}
	}

	t.byKey[keyID]++
	t.total++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.total--
		t.byKey[keyID]--
		if t.byKey[keyID] == 0 {
			delete(t.byKey, keyID)
		}
	}, nil
}

// requestBody streams the browser's request body. The HTTP client may still read the body on
// another goroutine after the response has arrived, but fasthttp reuses the stream once the handler
// returns. requestBody.finish therefore makes all further reads fail.
type requestBody struct {
	c *fiber.Ctx

	mu  sync.Mutex
	err error // ends all further reads; guarded by mu
}

func newRequestBody(c *fiber.Ctx) *requestBody {
	if c.Context().RequestBodyStream() == nil {
		return &requestBody{c: c, err: io.EOF}
	}
	return &requestBody{c: c}
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.read(p)
}

func (b *requestBody) read(p []byte) (n int, err error) {
	if b.err == nil {
		b.err = b.c.Context().Conn().SetReadDeadline(time.Now().Add(ioTimeout))
	}
	if b.err == nil {
		n, b.err = b.c.Context().RequestBodyStream().Read(p)
	}
	return n, b.err
}

// Close does nothing: see finish.
func (b *requestBody) Close() error { return nil }

// finish discards the rest of the body, and closes the connection if more than maxDrainBytes
// remain.
func (b *requestBody) finish() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		buf := make([]byte, 32<<10)
		for left := maxDrainBytes; left > 0 && b.err == nil; {
			n, _ := b.read(buf) // the error is in b.err
			left -= n
		}
	}
	if !errors.Is(b.err, io.EOF) {
		b.c.Context().SetConnectionClose()
	}
	b.err = io.ErrClosedPipe
}

// responseBody streams the gateway's response to the browser. fasthttp reads and closes the body
// after the handler has returned.
type responseBody struct {
	body  io.ReadCloser
	conn  net.Conn
	valid func() bool
	done  func()
}

func (b *responseBody) Read(p []byte) (int, error) {
	if !b.valid() {
		return 0, errors.New("the credentials of the download were revoked")
	}
	n, err := b.body.Read(p)
	if failed := b.conn.SetWriteDeadline(time.Now().Add(downloadTimeout)); failed != nil {
		return 0, failed
	}
	return n, err
}

func (b *responseBody) Close() error {
	b.done()
	return b.body.Close()
}
