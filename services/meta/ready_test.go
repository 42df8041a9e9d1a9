package meta_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/services/meta"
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
	var r *running
	launched := make(chan struct{})
	r = launchWith(t, rpctest.NATS(t), control, cfg, func(s rpc.Server) rpc.Server {
		return &slowServer{Server: s, beforeSubscribe: func() {
			<-launched
			select {
			case <-r.ready:
				t.Error("the node was ready before its last subscription")
			case <-time.After(100 * time.Millisecond): // the simulated round trip to NATS
			}
		}}
	})

	close(launched)
	select {
	case <-r.ready:
	case <-r.ended:
		t.Fatalf("the node stopped before it was ready: %v", r.stop())
	}

	if err := r.stop(); err != nil {
		t.Error(err)
	}
}
