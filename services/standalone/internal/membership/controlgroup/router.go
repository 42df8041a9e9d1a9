package controlgroup

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/neterr"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/services/standalone/internal/membership/relay"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

const (
	// An offline host is probed at an interval that grows from firstProbeDelay to longestProbeDelay.
	firstProbeDelay, longestProbeDelay = 500 * time.Millisecond, 10 * time.Second
	// readySuffix, appended to router.service, names the service that shows that a host's NATS server
	// is running.
	readySuffix = "-ready"
	// relaySuffix, appended to router.service, names the service that carries NATS routes through
	// package relay. A machine announces support for the relay by sending one byte on the readySuffix
	// service. Earlier Hangar versions lack the relay, and forward routes unchanged.
	relaySuffix = "-quiet"
)

// router carries the NATS routes between a local NATS server and the servers of the same NATS
// cluster on the other hosts. Each NATS server has a loopback address that is the same on every
// machine. The router listens on the loopback addresses of the remote servers, and forwards each
// connection to the right host through package machines.
type router struct {
	net        *machines.Network
	generation uint64
	service    string // the name under which hosts accept routes
	log        *slog.Logger
	peers      sync.Map // *relay.Peer by machines.ID

	ctx     context.Context //nolint:containedctx // hosts are added at any time, and their listeners end with the router
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	hosts []machines.ID // current and former hosts; guarded by mu
}

func newRouter(n *machines.Network, generation uint64, log *slog.Logger) *router {
	r := &router{net: n, generation: generation, service: fmt.Sprintf("routes-%d", generation), log: log}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// addr returns the loopback address of a host's server.
func (r *router) addr(id machines.ID) string {
	const firstPort, ports = 16222, 1000
	return fmt.Sprintf("127.%d.%d.%d:%d", 64+id[0]%128, id[1], 1+id[2]%254, firstPort+r.generation%ports)
}

// add starts forwarding to the hosts that are new to the router.
func (r *router) add(hosts []machines.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range hosts {
		if !slices.Contains(r.hosts, id) && r.ctx.Err() == nil {
			r.hosts = append(r.hosts, id)
			r.running.Go(func() { r.forwardTo(r.ctx, id) })
		}
	}
}

// isHost reports whether a machine is or was a host of this router's NATS cluster. Any other
// machine may still run a NATS server from a failed attempt to create the same cluster. Such a
// leftover server is about to be stopped, and must not get a vote or a copy of the control state.
func (r *router) isHost(id machines.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.hosts, id)
}

// stop closes the loopback listeners and the routes that were dialed through them.
func (r *router) stop() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}

// serve accepts the routes of the other hosts, and forwards them to the given cluster address of
// the local NATS server.
func (r *router) serve(at string) {
	toServer := func(do func(ctx context.Context, local, remote net.Conn)) func(context.Context, net.Conn) {
		return func(ctx context.Context, remote net.Conn) {
			if from, other := machines.Caller(remote); other && !r.isHost(from) {
				remote.Close()
				return
			}
			local, err := new(net.Dialer).DialContext(ctx, "tcp", at)
			if err != nil {
				remote.Close()
				return
			}
			do(ctx, local, remote)
		}
	}

	r.net.Serve(r.service, toServer(machines.Splice))
	r.net.Serve(r.service+relaySuffix, toServer(func(ctx context.Context, local, remote net.Conn) {
		from, _ := machines.Caller(remote) // a machine never uses the relay to reach itself
		r.carry(ctx, from, tls.Client(local, r.net.PeerTLS(r.isHost)), remote, false)
	}))
	r.net.Serve(r.service+readySuffix, func(_ context.Context, c net.Conn) {
		defer c.Close()
		_, _ = c.Write([]byte{1}) // announces relaySuffix; the caller may have disconnected
	})
}

// carry forwards a NATS route through the relay. The router terminates the local server's TLS, and
// package machines encrypts the remote connection.
func (r *router) carry(ctx context.Context, with machines.ID, local *tls.Conn, remote net.Conn, dialed bool) {
	if tcp := stream.TCP(remote); tcp != nil {
		_ = tcp.SetKeepAlivePeriod(relay.KeepAlive) // a failure only causes more idle traffic
	}
	known, _ := r.peers.LoadOrStore(with, new(relay.Peer))
	peer, _ := known.(*relay.Peer)
	err := peer.Carry(ctx, local, remote, dialed)
	r.log.DebugContext(ctx, "a route between NATS servers has ended", "machine", with, "reason", err)
}

// forwardTo forwards the loopback address of a host while that host's NATS server is up. While the
// server is down, the loopback listener is closed, so that the local NATS server gets a refused
// connection and retries. forwardTo returns when ctx ends or the host is removed.
func (r *router) forwardTo(ctx context.Context, to machines.ID) {
	member := func(m machines.Machine) bool { return m.ID == to }
	retry := patience.NewBackoff(firstProbeDelay, longestProbeDelay)
	for ctx.Err() == nil && slices.ContainsFunc(r.net.Machines(), member) {
		if up, relayed := r.probe(ctx, to); up {
			retry.Reset()
			if err := r.listenAndForward(ctx, to, relayed); err != nil {
				r.log.WarnContext(ctx, "cannot forward NATS routes, so this machine's replica of the control state may fall behind", "error", err)
			}
		}
		patience.Doze(ctx, retry.Next(), nil)
	}
}

// listenAndForward listens on the loopback address of a host and forwards each connection, until
// ctx ends or the host cannot be reached.
func (r *router) listenAndForward(ctx context.Context, to machines.ID, relayed bool) error {
	addr := r.addr(to)
	name := r.service
	if relayed {
		name += relaySuffix
	}

	// Another Hangar process on this operating system may be forwarding the address.
	retry := patience.Retry{Delay: firstProbeDelay, If: neterr.IsAddrInUse}
	l, err := patience.RetryValue(ctx, retry, func() (net.Listener, error) { return new(net.ListenConfig).Listen(ctx, "tcp", addr) })
	if neterr.IsAddrInUse(err) {
		return nil // the router has stopped
	}
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()

	var running sync.WaitGroup
	defer running.Wait()
	defer l.Close()

	for {
		c, err := l.Accept()
		if err != nil {
			return nil //nolint:nilerr // the listener was closed
		}

		running.Go(func() {
			dial, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()

			remote, err := r.net.Dial(dial, to, name)
			if err != nil {
				c.Close()
				l.Close()
				return
			}
			if relayed {
				r.carry(ctx, to, tls.Server(c, r.net.PeerTLS(r.isHost)), remote, true)
			} else {
				machines.Splice(ctx, c, remote)
			}
		})
	}
}

// probe reports whether a host's NATS server is up, and whether routes to that server go through
// the relay.
func (r *router) probe(ctx context.Context, id machines.ID) (up, relayed bool) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := r.net.Dial(ctx, id, r.service+readySuffix)
	if err != nil {
		return false, false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	n, err := c.Read(make([]byte, 1))
	return n == 1 || errors.Is(err, io.EOF), n == 1 && id != r.net.Self()
}
