package relay

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"sync"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// maxForwarders bounds the number of remote addresses that a relay dials.
const maxForwarders = 256

// Relay is a proxy between a NATS server and the other servers of its cluster. The relay filters
// the routes to servers that have a relay too, and speaks the plain NATS protocol with any other
// server.
//
// The local NATS server listens on loopback. To reach a remote server, the local server dials a
// forwarder: a loopback listener that the relay opens for that remote server. Connections to the
// local server and to forwarders require a password that only this process knows.
type Relay struct {
	name     string // of the local server
	public   net.Listener
	secret   *url.Userinfo // the credentials that other servers must present; nil if none
	password string
	tls      *tls.Config // towards other servers; nil without TLS
	certName string      // the first host name among the routes; see Relay.dial
	log      *slog.Logger

	ctx     context.Context //nolint:containedctx // forwarders open at any time, and end with the relay
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	forwarders map[string]string // loopback addresses by remote address; guarded by mu
	peers      map[string]*Peer  // by the name of the other server; guarded by mu
}

// NewRelay listens on the cluster address of o, and returns the cluster settings that the NATS
// server must use instead of o.Cluster. The caller calls Serve after the NATS server has started,
// and Close after the server has stopped.
func NewRelay(o natsd.Options) (*Relay, *natsd.Cluster, error) {
	peers, err := o.Cluster.URLs()
	if err != nil {
		return nil, nil, err
	}

	r := &Relay{
		name: o.Name, secret: o.Cluster.Login(), password: rand.Text(), log: o.Logger,
		forwarders: map[string]string{}, peers: map[string]*Peer{},
	}
	if r.tls, err = o.RoutesTLS(); err != nil {
		return nil, nil, err
	}

	r.ctx, r.cancel = context.WithCancel(context.Background())
	if r.public, err = (&net.ListenConfig{KeepAlive: KeepAlive}).Listen(r.ctx, "tcp", o.Cluster.Listen); err != nil {
		r.cancel()
		return nil, nil, fmt.Errorf("nats: listening for other servers: %w", err)
	}

	for _, peer := range peers {
		if r.certName == "" && net.ParseIP(peer.Hostname()) == nil {
			r.certName = peer.Hostname()
		}
	}

	behind := &natsd.Cluster{Name: o.Cluster.Name, Listen: "127.0.0.1:0", Secret: r.password, Uncompressed: true}
	for _, peer := range peers {
		at, err := r.forwarder(peer)
		if err != nil {
			r.Close()
			return nil, nil, err
		}
		behind.Routes = append(behind.Routes, at)
	}
	return r, behind, nil
}

// Serve starts forwarding the connections of other servers to the given cluster address of the
// local server.
func (r *Relay) Serve(local net.Addr) {
	r.accept(r.public, func(remote net.Conn) {
		if err := r.serveInbound(remote, local); err != nil && r.ctx.Err() == nil {
			level := slog.LevelDebug
			if errors.As(err, new(refusal)) {
				level = slog.LevelError
			}
			r.log.Log(r.ctx, level, "a connection from another NATS server has ended", "from", remote.RemoteAddr(), "reason", err)
		}
	})
}

// Close ends all routes.
func (r *Relay) Close() {
	r.cancel()
	r.public.Close()
	r.running.Wait()
}

// accept handles each connection to l, and closes the connection afterwards.
func (r *Relay) accept(l net.Listener, handle func(net.Conn)) {
	context.AfterFunc(r.ctx, func() { l.Close() })
	r.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				if patience.Sleep(r.ctx, tickInterval) != nil { // unless the relay is closing, the process is out of file descriptors
					return
				}
				continue
			}
			r.running.Go(func() {
				defer c.Close()
				defer context.AfterFunc(r.ctx, func() { c.Close() })()
				handle(c)
			})
		}
	})
}

// forwarder returns the loopback address that forwards to another server, and opens the listener on
// first use.
func (r *Relay) forwarder(to *url.URL) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if at, ok := r.forwarders[to.Host]; ok {
		return at, nil
	}
	if len(r.forwarders) >= maxForwarders {
		return "", fmt.Errorf("nats: more than %d addresses of other servers", maxForwarders)
	}

	l, err := new(net.ListenConfig).Listen(r.ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("nats: %w", err)
	}

	p := &target{url: to}
	r.accept(l, func(local net.Conn) {
		if err := r.serveOutbound(local, p); err != nil && r.ctx.Err() == nil {
			level := slog.LevelDebug
			if errors.As(err, new(refusal)) && !p.reported.Swap(true) {
				level = slog.LevelError
			}
			r.log.Log(r.ctx, level, "no connection to another NATS server", "server", to.Host, "reason", err)
		}
	})
	r.forwarders[to.Host] = l.Addr().String()
	return l.Addr().String(), nil
}

func (r *Relay) peer(name string) *Peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.peers[name] == nil {
		r.peers[name] = new(Peer)
	}
	return r.peers[name]
}
