package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
)

// slowLinkBytes is the number of bytes that a slowLink receives in a second.
const slowLinkBytes = 100_000

// slowLink is a dialer, and each of its connections.
type slowLink struct{ net.Conn }

func (slowLink) Dial(network, addr string) (net.Conn, error) {
	conn, err := net.Dial(network, addr)
	return slowLink{conn}, err
}

func (l slowLink) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	time.Sleep(time.Duration(n) * time.Second / slowLinkBytes)
	return n, err
}

func (b *broker) connectSlowly() *nats.Conn {
	nc := require.Value(nats.Connect(b.url, nats.SetCustomDialer(slowLink{})))(b.t)
	b.t.Cleanup(nc.Close)
	return nc
}

func TestSlowMessageIsNotTakenForLost(t *testing.T) {
	t.Parallel()
	nc := startBroker(t).connectSlowly()
	sub := require.Value(nc.SubscribeSync("large"))(t)
	require.NoError(t, nc.Publish("large", make([]byte, slowLinkBytes)))

	if _, err := nextMessage(ctx(t), nc, sub); err != nil {
		t.Errorf("a message that takes a second: got %v, want the message", err)
	}
	if _, err := nextMessage(ctx(t), nc, sub); !errors.Is(err, errNoAnswer) {
		t.Errorf("without a message: got %v, want %v", err, errNoAnswer)
	}
}

func TestMirrorReadsALargeRecordOverASlowLink(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := require.Value(NewMirror(b.connectSlowly(), MirrorOptions{Log: quiet}))(t)
	b.run(m)

	// The second record takes longer than attemptTimeout.
	for i, size := range []int{1, slowLinkBytes * 22 / 10} {
		rev := require.Value(s.put(ctx(t), fmt.Sprint("test.", i), strings.Repeat("x", size), 0))(t)
		require.NoError(t, m.WaitRevision(ctx(t), rev))
	}
}

func TestRequestsDoNotPileUpOnASlowLink(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	responder := require.Value(nats.Connect(b.url))(t)
	t.Cleanup(responder.Close)
	requests := require.Value(responder.SubscribeSync("large"))(t)
	require.NoError(t, responder.Flush())

	// A message that takes three seconds is queued ahead of every response.
	nc := b.connectSlowly()
	require.Value(nc.SubscribeSync("backlog"))(t)
	require.NoError(t, nc.Publish("backlog", make([]byte, 3*slowLinkBytes)))

	waiting, cancel := context.WithTimeout(t.Context(), 5*resendAfter)
	defer cancel()
	_, sent, err := requestWithResend(waiting, nc, &nats.Msg{Subject: requests.Subject}, func(*nats.Msg) bool { return true })
	if !errors.Is(err, context.DeadlineExceeded) || sent > 2 {
		t.Errorf("got %d requests and %v, want at most 2 and a timeout", sent, err)
	}
}
