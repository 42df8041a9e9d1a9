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

	"hangar.example/hangar.git/services/gateway/internal/spool"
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

// budgeted is the source of a download: its data counts against a memory budget.
type budgeted struct {
	io.ReadCloser
	size     int
	overflow spool.Overflow
}

func (b budgeted) WriteTo(w io.Writer) (int64, error) {
	client := w.(spool.Writer)
	n, spooled, err := client.WriteOrSpool(make([]byte, b.size), b.overflow)
	if spooled {
		err = client.Drain()
	}
	return int64(n), err
}

// TestStalledDownloadEndsWhenItsResourcesAreNeeded pauses a client once, as a buffering proxy does.
func TestStalledDownloadEndsWhenItsResourcesAreNeeded(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a blocked write cannot be resumed on Windows")
	}
	const size = 1 << 20
	log := slog.New(slog.DiscardHandler)
	ample := func() (*spool.File, bool) { return nil, false }
	scarce := func() (*spool.File, bool) { return nil, true }
	spooled := func() (*spool.File, bool) { return spool.New(t.TempDir(), log).Create(), true }
	calm := func(*Server) {}
	crowd := func(s *Server) { s.downloads.Try("other", s.downloads.Capacity()/3) }
	stop := func(s *Server) { s.conns.closeUnused() }

	for _, c := range []struct {
		name      string
		overflow  spool.Overflow
		meanwhile func(*Server)
		pause     time.Duration
		complete  bool
	}{
		{"idle gateway", ample, calm, 20 * time.Minute, true},
		{"spooled block", spooled, calm, time.Hour, true},
		{"over a day", spooled, calm, 25 * time.Hour, false},
		{"scarce memory", scarce, calm, 2 * time.Minute, false},
		{"scarce memory, short pause", scarce, calm, 50 * time.Second, true},
		{"scarce slots", ample, crowd, 4 * time.Minute, false},
		{"scarce slots, spooled block", spooled, crowd, 4 * time.Minute, false},
		{"shutdown", ample, stop, 4 * time.Minute, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New(Config{}, answer{}, log)
			socket, client := net.Pipe()
			go func() {
				defer socket.Close()
				var exchange fasthttp.RequestCtx
				exchange.Init2(&conn{Conn: socket}, nil, false)
				r := &Request{lease: &lease{s: s, conn: socket}}
				if _, err := r.Admit(t.Context(), "key"); err != nil {
					t.Error(err)
				}
				r.BeginDownload()
				s.write(&exchange, r, &Response{Status: http.StatusOK, Stream: budgeted{size: size, overflow: c.overflow}, Length: size})
				_, _ = io.Copy(exchange.Conn(), exchange.Response.BodyStream()) // the client counts the bytes
			}()

			time.Sleep(c.pause / 2)
			c.meanwhile(s)
			time.Sleep(c.pause / 2)
			if n, err := io.Copy(io.Discard, client); err != nil || (n == size) != c.complete {
				t.Errorf("%s: got %d of %d bytes and error %v, want complete = %t", c.name, n, size, err, c.complete)
			}
		})
	}
}
