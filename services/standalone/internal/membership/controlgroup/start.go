package controlgroup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// natsServer is a NATS server that this machine runs for the control state.
type natsServer struct {
	*natsd.Server
	metrics *prometheus.Registry
	router  *router // nil unless the server is clustered
}

// serveClient splices a client connection to the server.
func (srv *natsServer) serveClient(ctx context.Context, c net.Conn) {
	local, err := srv.InProcess().InProcessConn()
	if err != nil {
		c.Close()
		return
	}
	machines.Splice(ctx, c, local)
}

// serverDir returns the directory of the NATS server with the given machines.Group.Generation,
// within a data directory.
func serverDir(dir string, generation uint64) string {
	if generation == firstEdition {
		return filepath.Join(dir, "nats")
	}
	return filepath.Join(dir, fmt.Sprintf("nats-%d", generation))
}

// add records a running NATS server. The router may be nil.
func (h *Host) add(generation uint64, s *natsd.Server, r *router) {
	srv := &natsServer{Server: s, metrics: prometheus.NewRegistry(), router: r}
	s.Register(srv.metrics)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.servers[generation] = srv
}

// stopServers stops each local NATS server for which the callback returns true.
func (h *Host) stopServers(match func(generation uint64) bool) {
	h.mu.Lock()
	var old []*natsServer
	for generation, srv := range h.servers {
		if match(generation) {
			old = append(old, srv)
			delete(h.servers, generation)
		}
	}
	h.mu.Unlock()

	for _, srv := range old {
		srv.Shutdown()
		if srv.router != nil {
			srv.router.stop()
		}
	}
}

// startFirst starts the machine's original, unclustered NATS server. If NATS has lost the control
// state, startFirst restores the state from the copy in the data directory before any client is
// served. startFirst returns the data directory's copy, or nil if there is no copy.
func (h *Host) startFirst(ctx context.Context) (known *control.Copy, err error) {
	place := recovery.Place{Dir: h.o.Dir, Use: datadir.Server}
	o := natsd.Options{Dir: place.NATS(), Listen: h.o.Listen, Token: h.o.Token, Logger: h.t.Logger}
	s, err := natsd.Start(o)
	if err != nil {
		return nil, err
	}

	known, why, err := place.Verify(ctx, rpc.Options{InProcess: s.InProcess(), Token: h.o.Token, Logger: h.t.Logger})
	if err != nil {
		s.Shutdown()
		return nil, err
	}
	if why != nil {
		s.Shutdown()
		if known, why, err = place.Recover(ctx); err != nil {
			return nil, err
		}
		if why != nil {
			h.t.Logger.WarnContext(ctx, "the control state is restored", "from", known.File, "because", control.Reason(why))
			fmt.Fprintf(h.o.Out, "\n%s\n", recovery.RestoreNotice(known, why))
		}
		if s, err = natsd.Start(o); err != nil {
			return nil, err
		}
	}
	h.add(firstEdition, s, nil)
	return known, nil
}

// startServer starts this machine's NATS server for a control group.
func (h *Host) startServer(group machines.Group) error {
	if group.Unclustered() {
		return h.startUnclustered(group.Generation())
	}
	return h.startClustered(group)
}

func (h *Host) startUnclustered(generation uint64) error {
	s, err := natsd.Start(natsd.Options{Dir: serverDir(h.o.Dir, generation), Logger: h.t.Logger})
	if err == nil {
		h.add(generation, s, nil)
	}
	return err
}

// startClustered starts a server that is part of a NATS cluster, with a router for its routes.
func (h *Host) startClustered(group machines.Group) error {
	generation := group.Generation()
	r := newRouter(h.net, generation, h.t.Logger)
	r.add(group.Hosts)
	routes := make([]string, 0, len(group.Hosts))
	for _, id := range group.Hosts {
		routes = append(routes, r.addr(id))
	}

	s, err := h.startReplica(len(group.Hosts) > 1, natsd.Options{
		Dir: serverDir(h.o.Dir, generation), Name: h.net.Self().String(), Listen: "127.0.0.1:0", Private: true, Logger: h.t.Logger,
		Cluster: &natsd.Cluster{
			Name: "hangar", Listen: "127.0.0.1:0", Advertise: r.addr(h.net.Self()), Routes: routes, TLS: h.net.PeerTLS(r.isHost),
			Alone: len(group.Hosts) == 1,
		},
	})
	if err != nil {
		r.stop()
		return err
	}

	r.serve(s.RoutesAddr().String())
	r.running.Go(func() { h.refreshOnReconnect(r.ctx, s) })
	h.add(generation, s, r)
	return nil
}

// startReplica starts a NATS server. If the server cannot load its files and there are other
// replicas, the files are set aside and the server catches up from the other replicas.
func (h *Host) startReplica(others bool, o natsd.Options) (*natsd.Server, error) {
	s, err := natsd.Start(o)
	if !others || !natsd.Unreadable(err) {
		return s, err
	}
	aside := o.Dir + ".corrupt"
	h.t.Logger.Warn("the NATS files of this machine are corrupt, and are fetched again from the other machines", "error", err, "kept", aside)
	if err := errors.Join(os.RemoveAll(aside), os.Rename(o.Dir, aside)); err != nil {
		return nil, err
	}
	return natsd.Start(o)
}

// refreshOnReconnect makes all processes check for changes of the control state whenever the server
// gets a new route, until ctx ends. The processes may have missed a change while the route was
// down.
func (h *Host) refreshOnReconnect(ctx context.Context, s *natsd.Server) {
	nc, err := s.Connect()
	if err == nil {
		defer nc.Close()
		err = s.Rejoin(ctx, func() {
			if err := control.Stir(nc); err != nil {
				h.t.Logger.WarnContext(ctx, "processes may see the last change of the control state late", "error", err)
			}
		})
	}
	if err != nil {
		h.t.Logger.WarnContext(ctx, "processes may see changes of the control state late", "error", err)
	}
}
