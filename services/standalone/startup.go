package standalone

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/services/standalone/internal/bridge"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// Invited holds the arguments of `hangar join`.
type Invited struct {
	membership.Request
	// Only makes Run return once the machine is admitted. A system service then runs the server.
	Only bool
}

// membership returns the settings of this machine's cluster membership. t may be nil for a join.
func (c *Config) membership(t *telemetry.Instance) membership.Options {
	return membership.Options{
		Dir: c.Dir, Listen: c.ClusterAddr, Announce: c.ClusterAnnounce, Peers: c.ClusterPeers, Zone: c.Zone,
		NATSListen: c.NATSListen, NATSToken: c.NATSToken, Version: c.Version, Out: c.Out, Telemetry: t,
	}
}

// startMember connects the machine to its cluster, if the machine belongs to a cluster, and makes
// NATS available.
func (s *server) startMember(ctx context.Context) (err error) {
	o := s.c.membership(s.t)
	o.Now = s.now
	if s.member, err = membership.Open(o); err != nil {
		return err
	}
	s.hub = &bridge.Hub{Network: s.member, Log: s.t.Logger}
	s.network = s.hub
	if err := s.listenEarly(ctx); err != nil {
		return err
	}
	s.startup, err = s.member.Start(s.g)
	s.c.Zone = s.startup.Zone
	return err
}

// listenEarly opens the port of the Admin API early on a joined machine, because startup takes
// seconds while other machines are offline. Commands then wait for an answer, instead of finding no
// server.
func (s *server) listenEarly(ctx context.Context) (err error) {
	if !s.member.InCluster() {
		return nil
	}
	if s.adminPort, err = new(net.ListenConfig).Listen(ctx, "tcp", s.c.Admin.Addr); err != nil {
		return fmt.Errorf("HANGAR_ADMIN_ADDR: %w", err)
	}
	s.g.Defer("port of the Admin API", func(context.Context) error {
		_ = s.adminPort.Close() // the admin service has already closed the port, if the service ran
		return nil
	})
	return nil
}

// servePartitioned starts the services that can safely run on this machine's copy of the control
// state. Startup finishes in the background once the control state is reachable. nodes starts the
// storage nodes, and storage also the gateway.
func (s *server) servePartitioned(nodes, storage, management func() error, finish func(context.Context) error) error {
	// The local copy of the control state may be an old snapshot, in which a node has no other
	// replicas and would acknowledge writes alone. An old snapshot is ruled out if NATS answers with
	// an even older state. The storage nodes must then run, because restoring the control state needs
	// them.
	doubt := s.mirror.Doubt()
	restoring := doubt != nil && !fault.Is(doubt, fault.Unavailable)
	migrated := !s.mirror.View().Cluster.NeedsMigration()
	var err error
	switch {
	case migrated && (restoring || s.startup.StaleReads || s.mirror.View().Copies() > 1):
		err = storage()
	case restoring:
		err = nodes()
	}
	if err != nil {
		return err
	}

	s.t.Health.Register("ready", func(context.Context) error { return errors.New("waiting for the other machines: see hangar status") })
	if err := management(); err != nil {
		return err
	}
	if s.startup.StaleReads && migrated {
		fmt.Fprintln(s.c.Out, "The other machines do not respond. Buckets with stale reads can be read meanwhile.")
	}

	sdnotify.Ready("waiting for the other machines") // they may be down for days, which must not block the boot
	s.g.Go("start", func(ctx context.Context) error {
		if err := s.member.AwaitControl(ctx); err != nil {
			return err
		}
		return finish(ctx)
	})
	return nil
}

// retryUnavailable repeats a startup step while the control state is unreachable, until ctx ends.
// The control state moves to three hosts when a third machine starts serving, which may happen
// during this machine's startup.
func (s *server) retryUnavailable(ctx context.Context, step func() error) error {
	return patience.Retry{Delay: time.Second, If: func(err error) bool {
		return s.member.InCluster() && (fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Indeterminate))
	}}.Do(ctx, step)
}

// replaces reports whether the node in dir is about to take the place of its predecessor in a ring.
func replaces(dir string, ring *layout.Ring) bool {
	before, err := shared.Before(dir)
	return err == nil && slices.ContainsFunc(before, func(n object.NodeID) bool { return slices.Contains(ring.Nodes, n) })
}
