package controlgroup

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The services of a machine connect to the first of these NATS servers that is available:
//
//  1. the server with the control state on this machine;
//  2. a server with the control state on another machine;
//  3. a fallback server without JetStream in this process. The fallback server lets the services
//     reach each other for status and stale reads, while changes of the control state fail at once.
//
// A connection to another machine's server or to the fallback server is called a detour. Such a
// connection is closed as soon as a server higher in the list is available, and the service then
// reconnects.

const (
	// uplinkTimeout is how long a service tries to reach NATS on other machines before it uses the
	// in-process fallback server.
	uplinkTimeout = 5 * time.Second
	// detourInterval is how often services on a remote or fallback NATS server check for a preferred
	// server.
	detourInterval = 500 * time.Millisecond
	// settleDelay is how long a NATS server refuses other machines after the control state has moved.
	// The other machines need that time to learn of the new control group, in which they may run a
	// NATS server themselves.
	settleDelay = 2 * time.Second
)

// detours tracks the connections of services to a remote NATS server or to the in-process fallback
// server.
type detours struct {
	added chan struct{} // wakes endDetours; buffered for one

	mu       sync.Mutex
	open     map[*detour]struct{} // guarded by mu
	fallback *natsd.Server        // nil unless the fallback server is in use; guarded by mu
}

// detour is a connection that removes itself from detours.open when it is closed.
type detour struct {
	net.Conn
	of *detours
}

// Close implements net.Conn.
func (c *detour) Close() error {
	c.of.mu.Lock()
	delete(c.of.open, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

func (d *detours) track(c net.Conn) net.Conn {
	tracked := &detour{Conn: c, of: d}
	d.mu.Lock()
	d.open[tracked] = struct{}{}
	d.mu.Unlock()
	patience.Wake(d.added)
	return tracked
}

// state reports whether any service is connected to a remote or fallback NATS server, and returns
// the fallback server if it is in use.
func (d *detours) state() (some bool, fallback *natsd.Server) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.open) > 0 || d.fallback != nil, d.fallback
}

// reset closes all tracked connections and stops the fallback server. The given server, which may
// be nil, becomes the new fallback server.
func (d *detours) reset(next *natsd.Server) {
	d.mu.Lock()
	open, old := d.open, d.fallback
	d.open, d.fallback = map[*detour]struct{}{}, next
	d.mu.Unlock()
	for c := range open {
		go c.Conn.Close() // TLS may wait for a dead machine
	}
	if old != nil {
		old.Shutdown()
	}
}

// InProcessConn connects a service to NATS: see rpc.Options.InProcess.
func (h *Host) InProcessConn() (net.Conn, error) {
	if srv := h.local(); srv != nil {
		return srv.InProcess().InProcessConn()
	}

	_, fallback := h.detours.state()
	if fallback == nil {
		c, err := h.dialControl(context.Background())
		if err == nil {
			return h.detours.track(c), nil
		}
		if h.Group().Has(h.net.Self()) { // the local NATS server is about to start
			return nil, err
		}
		if fallback, err = h.startFallback(); err != nil {
			return nil, err
		}
	}

	c, err := fallback.InProcess().InProcessConn()
	if err != nil {
		return nil, err
	}
	return h.detours.track(c), nil
}

// startFallback moves all services to the in-process fallback server, and returns that server.
func (h *Host) startFallback() (*natsd.Server, error) {
	h.starting.Lock()
	defer h.starting.Unlock()
	if _, fallback := h.detours.state(); fallback != nil {
		return fallback, nil
	}
	fallback, err := natsd.StartLocal(h.t.Logger)
	if err == nil {
		h.detours.reset(fallback)
	}
	return fallback, err
}

// dialControl connects to the NATS server of the first remote host that answers.
func (h *Host) dialControl(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, uplinkTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(h.Group().Hosts), func(id machines.ID) bool { return id == h.net.Self() })
	if len(others) == 0 {
		return nil, errors.New("the control state is moving")
	}
	return h.net.DialAny(ctx, others, natsService)
}

// endDetours moves the services from a remote or fallback NATS server to a preferred server
// whenever one is available, until ctx ends.
func (h *Host) endDetours(ctx context.Context) error {
	defer h.detours.reset(nil)
	for {
		changed := h.net.Changed()
		var again <-chan time.Time
		if some, fallback := h.detours.state(); some && (fallback != nil || h.Group().Has(h.net.Self())) {
			if h.hasBetterServer(ctx, fallback != nil) {
				h.detours.reset(nil)
			}
			again = time.After(detourInterval)
		}

		select {
		case <-changed:
			// Host.run also calls reconcile, but only after startup, and startup may be waiting for an
			// abandoned NATS server.
			h.tryReconcile(ctx)
		case <-h.detours.added:
		case <-again:
		case <-ctx.Done():
			return nil
		}
	}
}

// hasBetterServer reports whether the services can move from their remote or fallback NATS server
// to a preferred server. A working connection is not given up for a server that has no routes yet.
func (h *Host) hasBetterServer(ctx context.Context, onFallback bool) bool {
	if srv := h.local(); srv != nil {
		return onFallback || srv.Routed(len(h.Group().Hosts))
	}
	return onFallback && h.remoteReachable(ctx)
}

// remoteReachable reports whether another machine accepts a connection to its NATS server.
func (h *Host) remoteReachable(ctx context.Context) bool {
	c, err := h.dialControl(ctx)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// leaveDeadUplink moves the services to the fallback server if the machine that they are connected
// to has just died. Shutdown would otherwise wait for the dead machine once for each service.
func (h *Host) leaveDeadUplink(ctx context.Context) error {
	if some, fallback := h.detours.state(); !some || fallback != nil || h.remoteReachable(ctx) {
		return nil
	}
	_, err := h.startFallback()
	return err
}

// HostedEdition returns the version number of the control group if all services of this machine use
// the group's local NATS server, and that server has all its routes. Otherwise HostedEdition
// returns 0.
func (h *Host) HostedEdition() uint64 {
	group := h.Group()
	srv := h.local()
	if some, _ := h.detours.state(); some || srv == nil || !srv.Routed(len(group.Hosts)) {
		return 0
	}
	return group.Edition
}

// Probe returns nil if the control state is reachable.
func (h *Host) Probe(ctx context.Context) error {
	_, end, err := openStore(ctx, rpc.Options{InProcess: h, Name: "hangar waits", Logger: h.t.Logger}, control.StoreOptions{Existing: true})
	if err == nil {
		end()
	}
	return err
}

// AcceptClients lets the services of other machines use this machine's NATS server, if it has one.
func (h *Host) AcceptClients() {
	h.net.Serve(natsService, func(ctx context.Context, c net.Conn) {
		h.mu.Lock()
		settled := time.Since(h.moved) > settleDelay
		h.mu.Unlock()
		if srv := h.local(); srv != nil && settled {
			srv.serveClient(ctx, c)
		} else {
			c.Close()
		}
	})
}
