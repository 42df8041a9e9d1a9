package blockstream

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

// countingListener counts the writes that send something on its connections.
type countingListener struct {
	net.Listener
	writes atomic.Int64
}

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (l *countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return countingConn{c, &l.writes}, err
}

func (c countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err == nil { // an interrupted write is continued by another
		c.writes.Add(1)
	}
	return n, err
}

func TestDownloadOverHTTPSCombinesRecords(t *testing.T) {
	const blocks = 32
	certificates := httptest.NewTLSServer(nil)
	defer certificates.Close()
	p, data := spoolingPipeline(t.TempDir(), 64), randomBytes(blocks*mediaBlock)
	src := require.Value(p.upload(t.Context(), bytes.NewReader(data)))(t)
	ln := &countingListener{Listener: require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	served := make(chan error, 1)
	go func() {
		served <- httpd.New(httpd.Config{TLS: certificates.TLS}, mediaServer{p: p, src: src}, p.log).Serve(ctx, ln)
	}()

	request := require.Value(http.NewRequestWithContext(ctx, http.MethodGet, "https://"+ln.Addr().String(), nil))(t)
	response := require.Value(certificates.Client().Do(request))(t)
	wantContent(t, response.Body, data)
	require.NoError(t, response.Body.Close())
	if got := ln.writes.Load(); got > 3*blocks {
		t.Errorf("%d blocks of 16 records took %d writes, want at most %d", blocks, got, 3*blocks)
	}
	stop()
	require.NoError(t, <-served)
}
