package httpd

import (
	"context"
	"crypto/tls"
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
