package relay

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"time"
)

// dialTimeout is short, so that the local server retries soon and finds a link that has recovered.
const dialTimeout = 2 * time.Second

// target is the address of another NATS server, from a configured route or from gossip.
type target struct {
	url      *url.URL
	reported atomic.Bool // the failure to reach the server has been logged
	// dialDelay is the wait before each dial, in nanoseconds. Two servers that dial each other at the
	// same moment both disconnect, and retry at nearly the same moment. To break the tie, the server
	// with the greater name lets the other server dial first.
	dialDelay atomic.Int64
}

// setDialDelay delays future dials, so that the target server can dial first. The argument is the
// time that the target needed to send its INFO line.
func (p *target) setDialDelay(took time.Duration) {
	p.dialDelay.Store(int64(min(200*time.Millisecond+2*took, time.Second)))
}

// dial connects to another server. As in NATS, a host name may resolve to several servers, and the
// certificate at an IP address may be issued for the first host name among the routes.
func (r *Relay) dial(to *url.URL) (net.Conn, error) {
	c, err := r.dialAs(to, to.Hostname())
	if errors.As(err, new(x509.HostnameError)) && r.certName != "" && net.ParseIP(to.Hostname()) != nil {
		return r.dialAs(to, r.certName)
	}
	return c, err
}

func (r *Relay) dialAs(to *url.URL, certName string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(r.ctx, handshakeTimeout)
	defer cancel()

	ips, err := net.DefaultResolver.LookupHost(ctx, to.Hostname())
	if err != nil {
		return nil, err
	}
	if others := slices.DeleteFunc(slices.Clone(ips), func(ip string) bool { return r.listensAt(ip, to.Port()) }); len(others) > 0 {
		ips = others
	}

	d := net.Dialer{Timeout: dialTimeout, KeepAlive: KeepAlive}
	c, err := d.DialContext(ctx, "tcp", net.JoinHostPort(ips[rand.IntN(len(ips))], to.Port())) //nolint:gosec // any will do
	if err != nil || r.tls == nil {
		return c, err
	}

	config := r.tls.Clone()
	config.ServerName = certName
	secure := tls.Client(c, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return secure, nil
}

// address returns the address on which the relay accepts other servers.
func (r *Relay) address() *net.TCPAddr {
	at, _ := r.public.Addr().(*net.TCPAddr)
	return at
}

// listensAt reports whether the relay itself listens at the given address.
func (r *Relay) listensAt(host, port string) bool {
	ip := net.ParseIP(host)
	at := r.address()
	if port != strconv.Itoa(at.Port) {
		return false
	}
	if !at.IP.IsUnspecified() {
		return at.IP.Equal(ip)
	}
	own, _ := net.InterfaceAddrs() // if this fails, the local server detects that it has dialed itself
	return slices.ContainsFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) })
}
