package natsd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
)

// heard is a log handler that sends warnings and errors to a channel.
type heard struct{ said chan string }

func (h heard) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }
func (h heard) WithAttrs([]slog.Attr) slog.Handler           { return h }
func (h heard) WithGroup(string) slog.Handler                { return h }

func (h heard) Handle(_ context.Context, r slog.Record) error {
	select {
	case h.said <- r.Message:
	default:
	}
	return nil
}

// TestSlowConsumersAreLogged: a client that reads too slowly loses messages. NATS itself logs the
// loss only as a notice.
func TestSlowConsumersAreLogged(t *testing.T) {
	opts, err := Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"}.server()
	if err != nil {
		t.Fatal(err)
	}

	opts.MaxPayload, opts.MaxPending = 1<<20, 1<<20 // fills up quickly
	log := heard{make(chan string, 16)}
	s, err := start(opts, slog.New(log))
	if err != nil {
		t.Fatal(err)
	}
	defer s.WaitForShutdown()
	defer s.Shutdown()

	slow, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()

	fmt.Fprint(slow, "CONNECT {\"verbose\":false}\r\nSUB all 1\r\nPING\r\n")
	for r := bufio.NewScanner(slow); r.Scan() && r.Text() != "PONG"; { // the client reads nothing after this
	}
	nc, err := nats.Connect(s.ClientURL())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()

	payload := make([]byte, 512<<10)
	for range 500 { // the kernel buffers some messages before the server has to queue any
		if err := errors.Join(nc.Publish("all", payload), nc.Flush()); err != nil {
			t.Fatal(err)
		}
		select {
		case said := <-log.said:
			if !strings.Contains(said, "Slow Consumer") {
				t.Errorf("the log says %q", said)
			}
			return
		default:
		}
	}
	t.Error("the log says nothing")
}
