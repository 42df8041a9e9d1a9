//go:build unix

package alerts

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"encoding/json"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"hangar.example/hangar.git/internal/test/require"
)

const password = "p@ss/word"

// channels are the ways by which an inbox receives alerts.
var channels = []string{"smtp", "smtps", "ntfy", "webhook"}

// inbox runs mail servers and an HTTP server, and records the titles of the messages they receive.
type inbox struct {
	t   *testing.T
	env []string // the settings that send alerts here

	mu     sync.Mutex
	titles map[string][]string // by channel; guarded by mu
}

func newInbox(t *testing.T) *inbox {
	in := &inbox{t: t, titles: map[string][]string{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /topic", func(w http.ResponseWriter, r *http.Request) {
		in.add("ntfy", r.Header.Get("Title"))
		w.Write([]byte(`{"id":"a1","event":"message"}`))
	})
	mux.HandleFunc("GET /ping", func(http.ResponseWriter, *http.Request) { in.add("heartbeat", "") })
	mux.HandleFunc("POST /hook", func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ Title string }
		if json.NewDecoder(r.Body).Decode(&body) == nil {
			in.add("webhook", body.Title)
		}
	})

	web := httptest.NewServer(mux)
	t.Cleanup(web.Close)

	urls := []string{in.serveMail("smtp"), in.serveMail("smtps"), "ntfy+" + web.URL + "/topic", web.URL + "/hook"}
	in.env = []string{"HANGAR_ALERT_URL=" + strings.Join(urls, ";"), "HANGAR_ALERT_DELAY=2s", "HANGAR_HEARTBEAT_URL=" + web.URL + "/ping"}
	return in
}

// serveMail starts a mail server that requires TLS and a login, and returns its alert URL.
func (in *inbox) serveMail(scheme string) string {
	file := filepath.Join(in.t.TempDir(), "mail.pem")
	writeCertificate(in.t, file, time.Hour)
	pair, err := tls.LoadX509KeyPair(file, file)
	require.NoError(in.t, err)
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &mailSession{in: in, channel: scheme}, nil }))
	server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{pair}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(in.t, err)
	if scheme == "smtps" {
		l = tls.NewListener(l, server.TLSConfig)
	}

	go server.Serve(l)
	in.t.Cleanup(func() { server.Close() })
	return fmt.Sprintf("%s://hangar@%s?to=owner@home.test&ca=%s %s", scheme, l.Addr(), url.PathEscape(file), password)
}

type mailSession struct {
	in       *inbox
	channel  string
	loggedIn bool
}

func (*mailSession) AuthMechanisms() []string             { return []string{sasl.Plain} }
func (*mailSession) Mail(string, *smtp.MailOptions) error { return nil }
func (*mailSession) Reset()                               {}
func (*mailSession) Logout() error                        { return nil }

func (s *mailSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, given string) error {
		s.loggedIn = user == "hangar" && given == password
		if !s.loggedIn {
			return smtp.ErrAuthFailed
		}
		return nil
	}), nil
}

func (s *mailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	if !s.loggedIn || to != "owner@home.test" {
		return smtp.ErrAuthRequired
	}
	return nil
}

func (s *mailSession) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	s.in.add(s.channel, subject)
	return err
}

func (in *inbox) add(channel, title string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.titles[channel] = append(in.titles[channel], title)
}

// await waits for a title that matches the pattern, and returns all such titles.
func (in *inbox) await(channel, pattern string) (found []string) {
	in.t.Helper()
	re := regexp.MustCompile(pattern)
	require.Eventually(in.t, "an alert", func() error {
		in.mu.Lock()
		defer in.mu.Unlock()
		if found = slices.DeleteFunc(slices.Clone(in.titles[channel]), func(s string) bool { return !re.MatchString(s) }); len(found) == 0 {
			return fmt.Errorf("no message %q by %s, only %q", pattern, channel, in.titles[channel])
		}
		return nil
	}, require.Within(3*time.Minute))
	return found
}

// awaitOnce checks that every channel receives exactly one matching message.
func (in *inbox) awaitOnce(pattern string) {
	in.t.Helper()
	for _, channel := range channels {
		if found := in.await(channel, pattern); len(found) > 1 {
			in.t.Errorf("%s received duplicates: %q", channel, found)
		}
	}
}

// writeCertificate writes a six-day certificate for 127.0.0.1 and its key into one file.
func writeCertificate(t *testing.T, file string, left time.Duration) {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	end := time.Now().Add(left)
	template := &x509.Certificate{NotBefore: end.Add(-6 * 24 * time.Hour), NotAfter: end, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600))
}
