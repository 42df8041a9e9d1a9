package rpc

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

func TestHungDialBlocksNeitherCallsNorClose(t *testing.T) {
	server := require.Value(natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"}))(t)
	defer server.Shutdown()

	var hang atomic.Bool
	hanging := make(chan struct{})
	release := make(chan struct{})
	var c *Conn
	dial := func(_ context.Context, addr string) (net.Conn, error) {
		if hang.CompareAndSwap(true, false) {
			hanging <- struct{}{}
			select {
			case <-release:
			case <-c.ctx.Done():
			}
		}
		return net.Dial("tcp", addr)
	}
	c = require.Value(Connect(t.Context(), Options{URL: server.ClientURL(), Dial: dial}))(t)
	defer c.Close()

	hangReconnect := func() {
		hang.Store(true)
		require.NoError(t, c.nc.ForceReconnect())
		<-hanging
		if c.nc.IsConnected() { // takes the lock of the connection
			t.Fatal("connected while the dial hangs, want disconnected")
		}
	}
	hangReconnect()
	release <- struct{}{}
	require.Until(t, "the slow attempt to connect", c.nc.IsConnected)

	hangReconnect()
	require.NoError(t, c.Drain(t.Context()))
}

func TestSpanNamesUnansweredNode(t *testing.T) {
	server := require.Value(natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"}))(t)
	defer server.Shutdown()
	c := require.Value(Connect(t.Context(), Options{URL: server.ClientURL()}))(t)
	defer c.Close()

	recorder := tracetest.NewSpanRecorder()
	ctx, _ := sdk.NewTracerProvider(sdk.WithSpanProcessor(recorder)).Tracer("test").Start(t.Context(), "request")
	ctx, cancel := context.WithCancel(ctx)
	cancel()

	node := object.NewNodeID()
	target := Target{Subject: NodeSubject("meta", "row", node), Nodes: []object.NodeID{node}}
	if err := c.Gather(ctx, target, Message{}, func(Answer) bool { return true }); !errors.Is(err, context.Canceled) {
		t.Fatalf("got error %v, want a cancellation", err)
	}
	want := attribute.String("hangar.unanswered", node.String())
	if got := recorder.Ended()[0].Attributes(); !slices.Contains(got, want) {
		t.Errorf("got the attributes %v, want %v among them", got, want)
	}
}
