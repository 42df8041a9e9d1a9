package acmecert

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/acmecert/acmetest"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

const (
	testDomain = "s3.hangar.test"
	day        = 24 * time.Hour
)

// cluster holds the metadata rows, the keys and the clock that the managers of a test share. Ports
// 80 and 443 lead to the manager in the field `front`, which never orders certificates.
type cluster struct {
	t       *testing.T
	pebble  *acmetest.Server
	rows    *metatest.Rows
	ring    atomic.Pointer[sealkey.Ring]
	elapsed atomic.Int64
	front   *Manager
	tlsAddr string
	// port80Closed makes http-01 challenges fail.
	port80Closed atomic.Bool
}

func newCluster(t *testing.T, intercept func(http.ResponseWriter, *http.Request) bool) *cluster {
	t.Parallel()
	c := &cluster{t: t, rows: metatest.NewRows()}
	c.ring.Store(sealkey.Open(nil, nil))
	plain := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !c.port80Closed.Load() {
			c.front.serveChallenge(w, r)
		}
	}))

	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	c.tlsAddr = secure.Listener.Addr().String()
	c.pebble = acmetest.Start(t, acmetest.Options{HTTPAddr: plain.Listener.Addr().String(), TLSAddr: c.tlsAddr, Lifetime: 90 * day, Intercept: intercept})
	c.front = c.manager()
	secure.Listener = tls.NewListener(secure.Listener, c.front.TLSConfig(nil))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	for _, s := range []*httptest.Server{plain, secure} {
		s.Start()
		t.Cleanup(s.Close)
	}
	return c
}

// manager returns a Manager, like that of a newly started process.
func (c *cluster) manager(methods ...string) *Manager {
	return New(Options{
		Config: Config{Domains: []string{testDomain}, Directory: c.pebble.Directory, CA: c.pebble.CAFile},
		Rows:   c.rows, Keys: c.ring.Load, Methods: methods, Log: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return testEpoch.Add(time.Duration(c.elapsed.Load())) },
	})
}

// testEpoch is the initial time of each test cluster's clock. The clock moves only when a test
// calls cluster.advance.
var testEpoch = time.Now()

func (c *cluster) advance(d time.Duration) { c.elapsed.Add(int64(d)) }

// refresh refreshes all managers at once.
func (c *cluster) refresh(managers ...*Manager) {
	var wg sync.WaitGroup
	for _, m := range managers {
		wg.Go(func() { m.refresh(c.t.Context(), m.domains[0]) })
	}
	wg.Wait()
}

func (c *cluster) wantOrders(n int) {
	c.t.Helper()
	if got := len(c.pebble.Orders()); got != n {
		c.t.Fatalf("%d orders, want %d", got, n)
	}
}

// handshake connects to the manager on port 443 with a server name, and verifies the certificate
// for testDomain.
func (c *cluster) handshake(name string, protocols ...string) (*x509.Certificate, error) {
	conf := &tls.Config{ServerName: name, RootCAs: c.pebble.Roots, NextProtos: protocols, InsecureSkipVerify: name != testDomain}
	conn, err := (&tls.Dialer{Config: conf}).DialContext(c.t.Context(), "tcp", c.tlsAddr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0], nil
}

// shared returns the certificate that the manager on port 443 and all given managers serve after a
// refresh.
func (c *cluster) shared(managers ...*Manager) *x509.Certificate {
	c.t.Helper()
	c.refresh(append(managers, c.front)...)
	leaf, err := c.handshake(testDomain)
	if err != nil {
		c.t.Fatal(err, c.front.Warnings())
	}
	for _, m := range managers {
		if cert := m.domains[0].certificate.Load(); cert == nil || !cert.Leaf.Equal(leaf) {
			c.t.Fatal("the processes serve different certificates")
		}
	}
	return leaf
}

func (c *cluster) wantWarning(m *Manager, want string) {
	c.t.Helper()
	if got := strings.Join(m.Warnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		c.t.Fatalf("warnings %q, want %q", got, want)
	}
}

func TestGatewaysOrderOnceAndRenewOnce(t *testing.T) {
	for _, method := range []string{HTTP01, TLSALPN01} {
		t.Run(method, func(t *testing.T) {
			c := newCluster(t, nil)
			a, b := c.manager(method), c.manager(method)
			c.wantWarning(a, "no certificate for "+testDomain)
			c.refresh(a, b)
			first := c.shared(a, b)
			c.wantOrders(1)
			c.wantWarning(b, "")

			c.advance(59 * day)
			if restarted := c.manager(method); !c.shared(a, b, restarted).Equal(first) {
				t.Error("a restart replaced the certificate")
			}
			c.wantOrders(1)

			c.advance(2 * day)
			c.refresh(a, b)
			// Pebble uses the real time, so by the test's clock the new certificate is due for renewal as
			// well.
			c.advance(day)
			if c.shared(a, b).Equal(first) {
				t.Error("the certificate was not renewed")
			}
			c.wantOrders(2)
		})
	}
}

func TestClientsCauseNoOrder(t *testing.T) {
	c := newCluster(t, nil)
	c.refresh(c.manager(HTTP01))
	leaf := c.shared()
	c.front.o.Methods = []string{HTTP01}
	for _, name := range []string{"stranger.hangar.test", "a." + testDomain, ""} {
		if got, err := c.handshake(name); err != nil || !got.Equal(leaf) {
			t.Errorf("server name %q: %v", name, err)
		}
	}

	for _, name := range []string{"stranger.hangar.test", testDomain} {
		if _, err := c.handshake(name, "acme-tls/1"); err == nil {
			t.Errorf("%s answers a TLS challenge that is not pending", name)
		}
		if _, err := c.handshake(name, "http/1.1", "acme-tls/1"); err == nil {
			t.Errorf("%s accepts a client that a load balancer takes for a validation", name)
		}
		w := httptest.NewRecorder()
		c.front.serveChallenge(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+name+"/.well-known/acme-challenge/x", nil))
		if w.Code != http.StatusNotFound {
			t.Errorf("%s answers an HTTP challenge that is not pending: %d", name, w.Code)
		}
	}
	c.wantOrders(1)
}

func TestFailedChallengeFallsBackToTheOtherType(t *testing.T) {
	c := newCluster(t, nil)
	c.port80Closed.Store(true)
	m := c.manager(HTTP01, TLSALPN01)
	c.refresh(m)
	c.refresh(m, c.front)
	c.wantOrders(1)
	c.wantWarning(c.front, "port 80 of the domain must lead to HANGAR_ACME_HTTP_ADDR")
	c.advance(failurePauses[0])
	c.refresh(m)
	first := c.shared(m)
	c.wantWarning(m, "")

	c.advance(61 * day)
	c.refresh(m)
	if c.shared(m).Equal(first) {
		t.Error("the renewal did not begin with the challenge type that had worked")
	}
	c.wantOrders(3)
}

// refuseOrders answers certificate orders with an ACME problem while the given flag is set.
func refuseOrders(refusing *atomic.Bool, status int, problem string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != acmetest.OrderPath || !refusing.Load() {
			return false
		}
		w.Header().Set("Retry-After", "86400")
		http.Error(w, `{"type": "urn:ietf:params:acme:error:`+problem+`", "detail": "refused by the test"}`, status)
		return true
	}
}

// crashingRows drops all writes after the first few, to simulate a process that crashes at that
// point.
type crashingRows struct {
	metaapi.Rows
	writes int
}

func (c *crashingRows) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	c.writes--
	if c.writes < 0 {
		return metaapi.Written{}, errors.New("crashed")
	}
	return c.Rows.Update(ctx, key, decide)
}

func TestRestartLoopsStayWithinRateLimits(t *testing.T) {
	for name, crashes := range map[string]bool{"after a failed order": false, "during an order": true} {
		t.Run(name, func(t *testing.T) {
			var refusing atomic.Bool
			refusing.Store(true)
			c := newCluster(t, refuseOrders(&refusing, http.StatusBadRequest, "rejectedIdentifier"))
			c.refresh(c.manager(HTTP01))
			for hour, want := range []int{5, 6, 7} {
				for range 360 {
					c.advance(10 * time.Second)
					m := c.manager(HTTP01)
					if crashes {
						m.o.Rows = &crashingRows{Rows: c.rows, writes: 1} // only the claim
					}
					c.refresh(m)
				}
				if got := len(c.pebble.Orders()); got != want {
					t.Errorf("%d orders after %d hours, want %d", got, hour+1, want)
				}
			}
		})
	}
}

func TestFailedRenewalKeepsTheCertificateAndObeysRetryAfter(t *testing.T) {
	var refusing atomic.Bool
	c := newCluster(t, refuseOrders(&refusing, http.StatusTooManyRequests, "rateLimited"))
	m := c.manager(HTTP01)
	c.refresh(m)
	first := c.shared(m)

	refusing.Store(true)
	c.advance(61 * day)
	c.refresh(m)
	c.advance(day - time.Second)
	if !c.shared(m).Equal(first) {
		t.Error("the certificate changed")
	}
	c.wantOrders(2)
	c.wantWarning(m, "has not been renewed: 429 urn:ietf:params:acme:error:rateLimited: refused by the test")

	refusing.Store(false)
	c.advance(time.Second)
	c.refresh(m)
	if c.shared(m).Equal(first) {
		t.Error("the certificate was not renewed")
	}
}

func TestCertificateOfACrashedProcessIsNotOrderedAgain(t *testing.T) {
	c := newCluster(t, nil)
	crashing := c.manager(HTTP01)
	crashing.o.Rows = &crashingRows{Rows: c.rows, writes: 4} // claim, account, challenge, key
	c.refresh(crashing)
	c.wantWarning(crashing, "crashed")
	c.advance(orderLease)
	c.refresh(c.manager(HTTP01))
	c.shared()
	c.wantOrders(1)
}

func TestRootKeyProtectsTheRecords(t *testing.T) {
	c := newCluster(t, nil)
	m := c.manager(HTTP01)
	c.refresh(m)
	exposed := c.shared(m)

	root := sealkey.New()
	given := []sealkey.Line{{ID: root.ID(), Key: &root}}
	c.ring.Store(sealkey.Open(given, nil))
	c.refresh(m)
	sealed := c.shared(m)
	if bytes.Equal(sealed.RawSubjectPublicKeyInfo, exposed.RawSubjectPublicKeyInfo) {
		t.Fatal("the key that was stored in plaintext is still in use")
	}
	keyring, err := c.ring.Load().Change(testEpoch, func(d *sealkey.Draft) error { return d.Begin(false) })
	require.NoError(t, err)
	c.ring.Store(sealkey.Open(given, keyring))
	if !c.shared(m).Equal(sealed) {
		t.Error("the creation of the keyring replaced the certificate")
	}
	for _, name := range []string{"", testDomain} {
		r, err := m.read(t.Context(), quorumScope, name)
		require.NoError(t, err)
		key := r.AccountKey
		if name != "" {
			key = r.Certificate.Key
		}
		row, err := c.rows.Get(t.Context(), m.rowKey(name))
		require.NoError(t, err)
		if bytes.Contains(row.Value.Body, key) || bytes.Contains(row.Value.Body, []byte(base64.StdEncoding.EncodeToString(key))) {
			t.Errorf("row %q has its private key in plaintext", name)
		}
	}

	keyless := c.manager(HTTP01)
	keyless.o.Keys = func() *sealkey.Ring { return sealkey.Open(nil, keyring) }
	c.refresh(keyless)
	c.wantWarning(keyless, "no certificate for "+testDomain+" yet: cannot read the stored certificate")
	c.wantOrders(2)

	for _, h := range []string{`{}`, `{"sealed":true}`} {
		_, err = c.rows.Put(t.Context(), m.rowKey(testDomain), &metaapi.Value{Head: []byte(h), Body: []byte(`{"challenge":{"path":"/x","response":"forged"}}`)})
		require.NoError(t, err)
		if forged, err := c.manager().challenge(t.Context(), testDomain); forged != nil || err != nil {
			t.Errorf("a forged challenge with the head %s: %v, %v", h, forged, err)
		}
	}
}

func TestServeChallengesEndsWithItsContext(t *testing.T) {
	c := newCluster(t, nil)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.NoError(t, c.front.ServeChallenges(ctx, l))
}
