package upgrade

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/emersion/go-smtp"

	"hangar.example/hangar.git/internal/require"
)

// variable returns the value of a variable in a job's settings, and starts the server that it names.
func (j *job) variable(name string) string {
	switch name {
	case "PWD":
		return j.dir
	case "WEBSITE":
		return serveWebsite(j.t)
	case "MAIL":
		return serveMail(j.t)
	}
	j.t.Fatalf("a setting has the unknown variable %s", name)
	return ""
}

// serveWebsite answers every request with a web page.
func serveWebsite(t *testing.T) (addr string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<!DOCTYPE html><html><body>Sign in</body></html>")
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// serveMail accepts every message, and offers STARTTLS with a self-signed certificate.
func serveMail(t *testing.T) (addr string) {
	selfSigned := httptest.NewTLSServer(nil)
	selfSigned.Close()

	s := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return mailSink{}, nil }))
	s.TLSConfig = selfSigned.TLS
	listener := require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	go func() { _ = s.Serve(listener) }()
	t.Cleanup(func() { _ = s.Close() })
	return listener.Addr().String()
}

type mailSink struct{}

func (mailSink) Mail(string, *smtp.MailOptions) error { return nil }
func (mailSink) Rcpt(string, *smtp.RcptOptions) error { return nil }
func (mailSink) Data(io.Reader) error                 { return nil }
func (mailSink) Logout() error                        { return nil }
func (mailSink) Reset()                               {}
