// Package acmetest runs Pebble, the ACME server that Let's Encrypt makes for tests, inside a test.
// It listens on loopback and has its own name server, which resolves every name to 127.0.0.1.
package acmetest

import (
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/acme"
	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// OrderPath is Pebble's path for new orders.
const OrderPath = "/order-plz"

// Options configure a server.
type Options struct {
	// HTTPAddr and TLSAddr are the loopback addresses that stand for the ports 80 and 443 of every domain.
	HTTPAddr, TLSAddr string
	// Lifetime is the validity period of the issued certificates.
	Lifetime time.Duration
	// Online, unless nil, makes all requests wait until the channel is closed.
	Online <-chan struct{}
	// Intercept, unless nil, sees each request before Pebble does, and reports whether it has
	// answered the request.
	Intercept func(http.ResponseWriter, *http.Request) bool
}

// Server is a running Pebble.
type Server struct {
	// Directory is the directory URL, and CAFile a file with the certificate of that URL.
	Directory, CAFile string
	// Roots verify the certificates that the server issues.
	Roots *x509.CertPool

	mu     sync.Mutex
	orders []time.Time // guarded by mu
}

// Start runs a server until the test ends.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	// Pebble's defaults are random: delays, rejected nonces and reused authorizations.
	for name, value := range map[string]string{"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"} {
		if err := os.Setenv(name, value); err != nil {
			t.Fatal(err)
		}
	}
	quiet := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	issuer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {ValidityPeriod: uint64(o.Lifetime.Seconds())}})
	port := func(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }
	validator := va.New(quiet, port(o.HTTPAddr), port(o.TLSAddr), true, startNameServer(t), store)
	front := wfe.New(quiet, store, validator, issuer, []string{"pebble.test"}, true, false, 0, 0)
	pebble := serialize(front.Handler(), store)

	s := &Server{Roots: x509.NewCertPool(), CAFile: filepath.Join(t.TempDir(), "pebble.crt")}
	s.Roots.AddCert(issuer.GetRootCert(0).Cert)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if o.Online != nil {
			select {
			case <-o.Online:
			case <-r.Context().Done():
				return
			}
		}

		if r.URL.Path == OrderPath {
			s.mu.Lock()
			s.orders = append(s.orders, time.Now())
			s.mu.Unlock()
		}
		if o.Intercept == nil || !o.Intercept(w, r) {
			pebble.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	s.Directory = server.URL + wfe.DirectoryPath
	if err := os.WriteFile(s.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// serialize runs one request at a time, and ends a finalization only when the certificate exists.
// Pebble takes the read lock of an order twice, and deadlocks if it stores the certificate in between.
func serialize(pebble http.Handler, store *db.MemoryStore) http.Handler {
	var mu sync.Mutex
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		pebble.ServeHTTP(w, r)
		id, finalizes := strings.CutPrefix(r.URL.Path, "/finalize-order/")
		for finalizes && r.Context().Err() == nil {
			if order := store.GetOrderByID(id); order == nil || order.Status != acme.StatusProcessing {
				return
			}
			time.Sleep(time.Millisecond) // Pebble has no event for this
		}
	})
}

// Orders returns the time of each order so far.
func (s *Server) Orders() []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.orders)
}

// startNameServer returns the TCP address of a name server.
func startNameServer(t testing.TB) string {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	server := &dns.Server{Listener: l, ReadTimeout: time.Minute, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		for _, q := range query.Question {
			if q.Qtype == dns.TypeA {
				reply.Answer = append(reply.Answer, &dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1)})
			}
		}
		_ = w.WriteMsg(reply) // Pebble reports a missing reply
	})}

	go func() { _ = server.ActivateAndServe() }() // ends when the listener is closed
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}
