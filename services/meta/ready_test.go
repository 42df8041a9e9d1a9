package meta_test

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// slowServer calls beforeSubscribe before each subscription.
type slowServer struct {
	rpc.Server
	beforeSubscribe func()
}

func (s *slowServer) Handle(subject string, h rpc.Handler) (func(), error) {
	s.beforeSubscribe()
	return s.Server.Handle(subject, h)
}

func (s *slowServer) HandleAll(handlers map[string]rpc.Handler) (map[string]func(), error) {
	s.beforeSubscribe()
	return s.Server.HandleAll(handlers)
}

// TestReadyAfterAllSubscriptions checks that a node reports that it is ready only when it answers
// every kind of request, even if subscribing is slow.
func TestReadyAfterAllSubscriptions(t *testing.T) {
	t.Parallel()
	cfg := settings(t, t.TempDir())
	node, err := meta.Identify(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	control := newControl()
	control.set(ringOf(1, node))
	conn := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{Node: node})
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: 8}, "meta", "test")
	if err != nil {
		t.Fatal(err)
	}
	server := &slowServer{Server: conn}
	s, err := meta.New(cfg, meta.Deps{Server: server, Caller: conn, Control: control, Telemetry: tel})
	if err != nil {
		t.Fatal(err)
	}
	server.beforeSubscribe = func() {
		select {
		case <-s.Ready():
			t.Error("the node was ready before its last subscription")
		case <-time.After(100 * time.Millisecond): // the simulated round trip to NATS
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case <-s.Ready():
	case err := <-ended:
		t.Fatalf("the node stopped before it was ready: %v", err)
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
