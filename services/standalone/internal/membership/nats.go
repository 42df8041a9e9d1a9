package membership

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone/internal/membership/joinserver"
	"hangar.example/hangar.git/services/standalone/internal/membership/relay"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// StartNATS starts the server of `hangar nats` in the lifecycle group g. If the parameter `quiet`
// is true, a relay suppresses idle traffic on the server's routes, unless the routes are on
// loopback.
func StartNATS(g *lifecycle.Group, o natsd.Options, quiet bool) (s *natsd.Server, err error) {
	var r *relay.Relay
	if quiet && o.Cluster != nil && !onLoopback(o.Cluster.Listen) {
		if r, o.Cluster, err = relay.NewRelay(o); err != nil {
			return nil, err
		}
		g.Defer("routes to other NATS servers", func(context.Context) error { r.Close(); return nil })
	}

	if s, err = natsd.Start(o); err != nil {
		return nil, err
	}
	g.Defer("NATS", func(context.Context) error { s.Shutdown(); return nil })
	if r != nil {
		r.Serve(s.RoutesAddr())
	}
	return s, nil
}

func onLoopback(addr string) bool {
	at, err := netip.ParseAddrPort(addr)
	return err == nil && at.Addr().IsLoopback()
}

// AcceptGuests lets machines join a cluster of separate processes through this `hangar nats`, by
// running a join server with the given name in g. AcceptGuests also registers the NATS server as
// the given node, so that admin processes see the server's status. Whenever the NATS server gets a
// new route, the machine list and the control state are checked for missed changes.
func AcceptGuests(g *lifecycle.Group, s *natsd.Server, self nodeapi.Node, name string, o Options) error {
	network := o.network()
	network.Dir = filepath.Join(o.Dir, "door")
	network.Name = name
	joins, err := joinserver.Start(g, s, self.ID, network)
	if err != nil {
		return err
	}

	o.Telemetry.Health.Warn("door", joins.Warnings)
	nc, err := s.Connect()
	if err != nil {
		return err
	}

	g.Defer("connection of the NATS server to itself", func(context.Context) error { nc.Close(); return nil })
	g.Go("connections between NATS servers", func(ctx context.Context) error {
		return s.Rejoin(ctx, func() {
			joins.Announce()
			if err := control.Stir(nc); err != nil {
				slog.WarnContext(ctx, "processes may see the last change of the control state late", "error", err)
			}
		})
	})
	_, err = nodeapi.RegisterNATS(nc, self, func() nodeapi.Status { return nodeapi.Status{Failing: s.Trouble(), Door: joins.Status()} })
	return err
}
