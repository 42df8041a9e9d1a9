package upgrade

import (
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/emersion/go-smtp"

	"hangar.example/hangar.git/internal/test/require"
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
	case "WEBHOOK":
		return serveWebhook(j.t, j.createFile("alerts"))
	case "SYSTEMD":
		return serveNotifySocket(j.t, j.createFile("notifications"))
	}
	j.t.Fatalf("a setting has the unknown variable %s", name)
	return ""
}

// createFile creates a file that the job's commands can read. It stays open until the test ends.
func (j *job) createFile(name string) *os.File {
	f := require.Value(os.Create(filepath.Join(j.dir, name)))(j.t)
	j.t.Cleanup(func() { _ = f.Close() })
	return f
}

// serveWebhook appends the body of every request to log.
func serveWebhook(t *testing.T, log io.Writer) (addr string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(log, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// serveNotifySocket appends every sd_notify message to log. The socket is abstract, because the path of
// a test's directory can exceed the limit for socket names.
func serveNotifySocket(t *testing.T, log io.Writer) (addr string) {
	addr = "@hangar-" + rand.Text()
	socket := require.Value(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: addr}))(t)
	go func() { _, _ = io.Copy(log, socket) }()
	t.Cleanup(func() { _ = socket.Close() })
	return addr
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
