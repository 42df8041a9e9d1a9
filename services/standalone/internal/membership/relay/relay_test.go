package relay

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/logtest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// unreachable is the route for a server that should dial no other server. JetStream requires a
// route.
const unreachable = "127.0.0.1:1"

// broker is a real NATS server, with or without a relay.
type broker struct {
	name  string
	addr  string // for other servers
	relay *Relay
	nc    *nats.Conn
	log   logtest.Log
}

func (b *broker) logged(text string) bool { return len(b.log.Containing(text)) > 0 }

// trust holds the credentials that the servers of a cluster present to each other.
type trust struct{ secret, certificates string }

func certificates(t *testing.T) string {
	dir := t.TempDir()
	if err := secrets.Make(secrets.Options{Dir: dir, Owner: -1}); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "nats")
}

func (c trust) start(t *testing.T, name string, relayed bool, calls string) *broker {
	t.Helper()
	b := &broker{name: name}
	o := natsd.Options{
		Dir: t.TempDir(), Listen: "127.0.0.1:0", Name: name, Logger: b.log.Logger(),
		Cluster: &natsd.Cluster{Name: "homes", Listen: "127.0.0.1:0", Routes: []string{calls}, Secret: c.secret},
	}
	if c.certificates != "" {
		o.TLSCert = filepath.Join(c.certificates, "tls.crt")
		o.TLSKey = filepath.Join(c.certificates, "tls.key")
		o.Cluster.TLSCA = filepath.Join(c.certificates, "ca.crt")
	}

	var err error
	if relayed {
		if b.relay, o.Cluster, err = NewRelay(o); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.relay.Close)
	}

	s, err := natsd.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Shutdown)

	b.addr = s.RoutesAddr().String()
	if relayed {
		b.relay.Serve(s.RoutesAddr())
		b.addr = b.relay.address().String()
	}
	if b.nc, err = s.Connect(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.nc.Close)

	if _, err := b.nc.Subscribe(name, func(m *nats.Msg) { _ = m.Respond(m.Data) }); err != nil {
		t.Fatal(err)
	}
	return b
}

// reaches reports whether a client of another server echoes a payload that looks like the route
// protocol.
func (b *broker) reaches(other *broker) bool {
	text := bytes.Repeat([]byte("INFO {\"ip\":\"nats-route://127.0.0.1:2/\"}\r\n"), 5000)
	m, err := b.nc.Request(other.name, text, time.Second)
	return err == nil && bytes.Equal(m.Data, text)
}

// quietRoutes counts the routes to another server that the relay carries in frames.
func (b *broker) quietRoutes(other *broker) int {
	m := b.relay.peer(other.name)
	n := 0
	for range m.routes.Range {
		n++
	}
	return n
}

// TestRelays: servers with and without a relay find each other, also by gossip alone.
func TestRelays(t *testing.T) {
	for name, c := range map[string]trust{"open": {}, "secret": {secret: "open sesame"}, "TLS": {certificates: certificates(t)}} {
		t.Run(name, func(t *testing.T) {
			first := c.start(t, "first", true, unreachable)
			plain := c.start(t, "plain", false, first.addr)
			second := c.start(t, "second", true, strings.Replace(first.addr, "127.0.0.1", "localhost", 1))
			require.Until(t, "the second server is known", func() bool { return first.quietRoutes(second) == 2 && plain.reaches(second) })
			third := c.start(t, "third", true, first.addr)
			all := []*broker{first, plain, second, third}
			for _, from := range all {
				for _, to := range all {
					require.Until(t, from.name+" reaches "+to.name, func() bool { return from.reaches(to) })
				}
			}

			require.Until(t, "the routes of Raft and of all else are quiet", func() bool { return second.quietRoutes(third) == 2 })
			if n := first.quietRoutes(plain); n != 0 {
				t.Errorf("%d routes to a server without a relay carry frames", n)
			}
			last := c.start(t, "last", true, plain.addr)
			require.Until(t, "a relay calls a server without a relay", func() bool { return last.reaches(plain) && last.reaches(third) })
		})
	}
}

func TestRelaysRefuseUnauthenticatedPeers(t *testing.T) {
	ours := certificates(t)
	for name, c := range map[string]struct {
		home, stranger trust
		says           string
	}{
		"wrong secret":      {trust{secret: "right"}, trust{secret: "wrong"}, "HANGAR_NATS_CLUSTER_SECRET"},
		"no secret":         {trust{secret: "right"}, trust{}, "HANGAR_NATS_CLUSTER_SECRET"},
		"no TLS":            {trust{certificates: ours}, trust{}, "does not look like a TLS handshake"},
		"other certificate": {trust{certificates: ours}, trust{certificates: certificates(t)}, "certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			member := c.home.start(t, "home", true, unreachable)
			stranger := c.stranger.start(t, "stranger", true, member.addr)
			require.Until(t, "both logs say why", func() bool { return member.logged(c.says) && stranger.logged("no connection to another NATS server") })
			if stranger.reaches(member) {
				t.Error("the stranger reaches a client")
			}
		})
	}
}

// TestForwardersAcceptOnlyTheLocalServer: another local process must not be able to use the relay's secret
// and certificate through a forwarder.
func TestForwardersAcceptOnlyTheLocalServer(t *testing.T) {
	c := trust{secret: "open sesame"}
	first := c.start(t, "first", true, unreachable)
	second := c.start(t, "second", true, first.addr)
	peers, err := (&natsd.Cluster{Routes: []string{first.addr}}).URLs()
	if err != nil {
		t.Fatal(err)
	}

	at, err := second.relay.forwarder(peers[0])
	if err != nil {
		t.Fatal(err)
	}

	for password, want := range map[string]bool{"": false, "guess": false, second.relay.password: true} {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "CONNECT {\"user\":\"hangar\",\"pass\":%q,\"cluster\":\"homes\"}\r\n", password)
		line, err := bufio.NewReader(conn).ReadString('\n')
		conn.Close()
		if strings.HasPrefix(line, "INFO ") != want || !want && err != io.EOF { //nolint:errorlint // Read returns it bare
			t.Errorf("with the password %q the entrance says %q, %v", password, line, err)
		}
	}
}
