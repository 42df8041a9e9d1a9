package httpd

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/crypto/acme"

	"hangar.example/hangar.git/internal/lifecycle/lifecycletest"
	"hangar.example/hangar.git/internal/test/require"
)

func TestShutdownBeforeFirstAccept(t *testing.T) {
	lifecycletest.EndsBeforeItAccepts(t, func() func(context.Context, net.Listener) error {
		return New(Config{Grace: time.Second}, answer{}, slog.New(slog.DiscardHandler)).Serve
	})
}

func TestACMEValidationCarriesNoRequest(t *testing.T) {
	sample := httptest.NewTLSServer(http.NotFoundHandler()) // for its certificate
	sample.Close()
	conf := &tls.Config{Certificates: sample.TLS.Certificates, NextProtos: []string{acme.ALPNProto, "http/1.1"}}
	ln := require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	server := New(Config{Grace: time.Minute, TLS: conf}, answer{}, slog.New(slog.DiscardHandler))
	served := make(chan error, 1)
	go func() { served <- server.Serve(t.Context(), ln) }()
	t.Cleanup(func() { require.NoError(t, <-served) })

	for protocol, want := range map[string]bool{"http/1.1": true, acme.ALPNProto: false} {
		dialer := tls.Dialer{Config: &tls.Config{NextProtos: []string{protocol}, InsecureSkipVerify: true}}
		conn := require.Value(dialer.DialContext(t.Context(), "tcp", ln.Addr().String()))(t)
		_, err := conn.Write([]byte("GET / HTTP/1.1\r\nHost: s3.test\r\n\r\n"))
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		conn.Close()
		if (err == nil) != want {
			t.Errorf("%s: got the error %v, want a response: %t", protocol, err, want)
		}
	}
}

func TestStoppingServerAnswersAConnectionThatHasJustArrived(t *testing.T) {
	s := New(Config{Grace: time.Minute}, noContent{}, slog.New(slog.DiscardHandler))
	s.unusedGrace = time.Minute
	ln := require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, ln) }()

	c := require.Value(new(net.Dialer).DialContext(t.Context(), "tcp", ln.Addr().String()))(t)
	defer c.Close()
	require.Until(t, "the server has accepted the connection", func() bool {
		s.conns.mu.Lock()
		defer s.conns.mu.Unlock()
		return len(s.conns.used) == 1
	})
	stop()
	require.Until(t, "the server is stopping", s.conns.stopping)

	require.Value(io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\n\r\n"))(t)
	response := require.Value(http.ReadResponse(bufio.NewReader(c), nil))(t)
	require.NoError(t, response.Body.Close())
	if response.StatusCode != http.StatusNoContent {
		t.Errorf("got status %d, want 204", response.StatusCode)
	}
	require.NoError(t, errors.Join(c.Close(), <-served))
}

type noContent struct{ Handler }

func (noContent) Serve(context.Context, *Request) *Response {
	return &Response{Status: http.StatusNoContent}
}
