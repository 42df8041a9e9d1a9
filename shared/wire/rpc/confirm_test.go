package rpc_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// cutting is a connection that breaks the first time that the client subscribes to a given NATS
// subject.
type cutting struct {
	net.Conn
	subject string
	cut     *atomic.Bool
}

func (c cutting) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("SUB "+c.subject)) && c.cut.CompareAndSwap(false, true) {
		return len(b), c.Close()
	}
	return c.Conn.Write(b)
}

// TestServingOutlivesAConnection checks that Handle succeeds if the NATS connection breaks during
// the subscription, and that the subject is served as soon as Handle returns.
func TestServingOutlivesAConnection(t *testing.T) {
	const subject = "hangar.test.cut"
	server, err := natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)

	connect := func(o rpc.Options) *rpc.Conn {
		o.URL, o.Node = server.ClientURL(), object.NewNodeID()
		c, err := rpc.Connect(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}

	var cut atomic.Bool
	serving := connect(rpc.Options{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return cutting{c, subject, &cut}, err
	}})
	if _, err := serving.Handle(subject, func(_ context.Context, m rpc.Message) (rpc.Message, error) { return m, nil }); err != nil || !cut.Load() {
		t.Fatalf("the connection was cut: %t; serving: %v", cut.Load(), err)
	}
	if _, err := connect(rpc.Options{}).Call(t.Context(), rpc.Target{Subject: subject}, rpc.Message{}); err != nil {
		t.Error(err)
	}
}
