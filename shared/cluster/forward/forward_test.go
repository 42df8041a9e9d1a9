package forward

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

var browser = Client{Addr: netip.MustParseAddr("2001:db8::7"), Secure: true, TLSVersion: "1.3"}

func TestSignatureCoversClientAndRequest(t *testing.T) {
	s := NewSecret()
	value := s.Sign(browser, "GET", "/b/k?x")
	if got, ok := s.Verify(value, "GET", "/b/k?x"); !ok || got != browser {
		t.Errorf("got %+v, %t", got, ok)
	}
	for _, c := range [][3]string{
		{value, "PUT", "/b/k?x"}, {value, "GET", "/b/other?x"}, {"", "GET", "/b/k?x"},
		{strings.Replace(value, "::7", "::8", 1), "GET", "/b/k?x"}, {NewSecret().Sign(browser, "GET", "/b/k?x"), "GET", "/b/k?x"},
	} {
		if _, ok := s.Verify(c[0], c[1], c[2]); ok {
			t.Errorf("%q is accepted", c)
		}
	}
}

func TestAnnouncementNeedsTheKeyring(t *testing.T) {
	root := sealkey.New()
	lines := []sealkey.Line{{ID: root.ID(), Key: &root}}
	keyring, err := sealkey.Open(lines, nil).Change(time.Now(), func(d *sealkey.Draft) error { return d.Begin(false) })
	require.NoError(t, err)
	none := sealkey.Open(nil, nil)
	keyed := sealkey.Open(lines, keyring)
	keyless := sealkey.Open(nil, keyring)
	e := Endpoint{Addrs: []string{"gateway:3900"}, Secret: NewSecret()}

	for name, c := range map[string]struct {
		writer, reader *sealkey.Ring
		valid          bool
	}{
		"no keyring": {none, none, true}, "keyring": {keyed, keyed, true},
		"plaintext": {none, keyed, false}, "writer without the key": {keyless, keyed, false}, "reader without the key": {keyed, keyless, false},
	} {
		if got, ok := ReadAnnouncement(c.reader, e.Announcement(c.writer)); ok != c.valid || ok && string(got.Secret) != string(e.Secret) {
			t.Errorf("%s: %+v, %t", name, got, ok)
		}
	}
}

// startGateway runs a server that redirects every request, and authenticates each response with
// Secret.Receipt.
func startGateway(t *testing.T, secure bool) Endpoint {
	secret := NewSecret()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(Header, secret.Receipt(r.Header.Get(Header)))
		http.Redirect(w, r, "/elsewhere", http.StatusFound)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if secure {
		server.TLS = secret.ServerTLS(&tls.Config{MinVersion: tls.VersionTLS12})
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)

	hostname, err := os.Hostname()
	require.NoError(t, err)
	return Endpoint{Addrs: []string{server.Listener.Addr().String()}, Hostname: hostname, TLS: secure, Secret: secret}
}

func get(t *testing.T, e Endpoint) (status int, err error) {
	conn, err := e.Dial(t.Context())
	if err != nil {
		return 0, err
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+Host+"/b/k?x", nil)
	require.NoError(t, err)
	resp, err := conn.Do(r, browser)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

func TestOnlyTheAnnouncedGatewayAnswers(t *testing.T) {
	for secure, refusal := range map[bool]string{false: "not from the announced gateway", true: "does not have the key"} {
		e := startGateway(t, secure)
		if status, err := get(t, e); err != nil || status != http.StatusFound {
			t.Errorf("TLS %t: status %d, %v", secure, status, err)
		}
		stale, remote := e, e
		stale.Secret, remote.Hostname = NewSecret(), "another-machine"
		if _, err := get(t, stale); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("TLS %t, another server at the address: %v", secure, err)
		}
		if _, err := get(t, remote); err == nil || !strings.Contains(err.Error(), "only on loopback") {
			t.Errorf("TLS %t, the loopback address of another machine: %v", secure, err)
		}
	}
}
