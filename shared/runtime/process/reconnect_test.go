package process

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// unreliableLink connects to a NATS server except during an outage.
type unreliableLink struct {
	server nats.InProcessConnProvider

	mu   sync.Mutex
	conn net.Conn
	back time.Time
}

func (l *unreliableLink) InProcessConn() (_ net.Conn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.back) {
		return nil, errors.New("partitioned")
	}
	l.conn, err = l.server.InProcessConn()
	return l.conn, err
}

func (l *unreliableLink) cut(outage time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.back = time.Now().Add(outage)
	l.conn.Close()
}

func TestStartupSurvivesLossOfNATS(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		ctx, server, log := t.Context(), rpctest.NATS(t), slog.New(slog.DiscardHandler)
		link := &unreliableLink{server: server.InProcess()}
		self := Describe("meta", "test", "", object.NewNodeID())
		conn, err := rpc.Connect(ctx, rpc.Options{InProcess: link, Node: self.ID, Logger: log})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		p := &Process{Conn: conn, Telemetry: &telemetry.Instance{Logger: log}}
		other := rpctest.Connect(t, server, rpc.Options{Node: self.ID})
		echo := func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }
		if _, err := other.Handle(rpc.NodeSubject("meta", "digests", self.ID), echo); err != nil {
			t.Fatal(err)
		}
		interrupted := func(step func(context.Context) error) error {
			cut := sync.OnceFunc(func() { link.cut(2 * connectTimeout); synctest.Wait() })
			return p.WhileConnected(ctx, connectTimeout, func(ctx context.Context) error { cut(); return step(ctx) })
		}
		if err := interrupted(func(ctx context.Context) error {
			_, err := nodeapi.WhoKnows(ctx, conn.NATS(), "meta", knownSilence)
			return err
		}); err != nil {
			t.Errorf("listing nodes: %v", err)
		}
		if interrupted(func(ctx context.Context) error { return Alone(ctx, conn, self, "data") }) == nil {
			t.Error("the outage hid a second process with the same node id")
		}

		link.cut(time.Minute)
		if _, err := conn.Handle("hangar.test.late", echo); err != nil {
			t.Fatal(err)
		}
		if _, err := nodeapi.Register(conn.NATS(), self, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if _, err := other.Call(ctx, rpc.Target{Subject: "hangar.test.late"}, rpc.Message{}); err != nil {
			t.Errorf("a subject from the outage is not served: %v", err)
		}
		if nodes, _, err := nodeapi.List(ctx, other.NATS(), knownSilence); len(nodes) != 1 {
			t.Errorf("listed after the outage: %v, %v", nodes, err)
		}
	})
}

func TestDialOutlastsAnOutageAndSaysSo(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		var log strings.Builder
		link := &unreliableLink{server: rpctest.NATS(t).InProcess(), back: time.Now().Add(5 * time.Minute)}
		conn, err := Dial(t.Context(), rpc.Options{InProcess: link, Node: object.NewNodeID(), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatalf("got %v, want a connection after the outage", err)
		}
		conn.Close()

		synctest.Wait()
		if got := strings.Count(log.String(), "still trying"); got != 10 {
			t.Errorf("got %d warnings in five minutes, want 10", got)
		}
	})
}

func TestDialEndsAtShutdownOrWithWrongSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, shutDown := context.WithCancel(t.Context())
		time.AfterFunc(5*time.Minute, shutDown)
		o := rpc.Options{InProcess: &unreliableLink{back: time.Now().Add(time.Hour)}, Logger: slog.New(slog.DiscardHandler)}

		wrong := o
		wrong.TLSCA = t.TempDir() + "/missing.crt"
		if _, err := Dial(ctx, wrong); !misconfigured(err) || ctx.Err() != nil {
			t.Errorf("with a missing CA file: got %v, want that error before the shutdown", err)
		}
		if _, err := Dial(ctx, o); !errors.Is(err, context.Canceled) {
			t.Errorf("at shutdown: got %v, want context.Canceled", err)
		}
	})
}
