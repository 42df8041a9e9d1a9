// Package controlgroup runs the NATS servers that store the control state of joined machines, and
// connects each machine's services to one of these servers.
//
// The control group is the set of machines that host the control state. Each change of the group
// increments its version number, called the edition. The first machine is the only host until the
// cluster has three machines. The first machine then moves the control state into a new cluster of
// three NATS servers (move.go).
//
// Each move creates a new set of NATS servers with new directories, called a generation. The old
// NATS server therefore remains usable until the move commits, and is never used afterwards. A
// removed host is replaced by a Raft membership change, without a new generation of servers
// (replace.go). If the replicas are corrupt, a new generation of servers replaces them
// (rebuild.go). See docs/adr/0037 and 0050.
package controlgroup

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// firstEdition is the version number of a control group that has never changed.
	firstEdition = 1
	// groupSize is the number of machines that host the control state, if the cluster has enough
	// machines.
	groupSize = 3
	// maintainInterval is the time between two checks of the control group.
	maintainInterval = 5 * time.Second
	// A failed move of the control state is retried soon at first, because a machine that has just
	// joined may still be starting.
	firstMoveRetry, longestMoveRetry = time.Second, 10 * time.Minute
	// dialTimeout bounds connecting to the NATS server of another machine.
	dialTimeout = 10 * time.Second
)

// The service names under which hosts of the control state serve other machines: see
// machines.Network.Serve. The names are part of the wire protocol.
const (
	natsService     = "4222"   // NATS client connections; NATS expects a port number
	prepareService  = "seat"   // see Host.prepare
	evacuateService = "spare"  // see Host.evacuateHere
	exportService   = "export" // the machine's copy of the control state
)

// Options configure a Host.
type Options struct {
	// Dir is the data directory.
	Dir string
	// Listen and Token open the machine's original, unclustered NATS server to external clients. Both
	// fields may be empty.
	Listen, Token string
	// Out receives messages for the operator.
	Out       io.Writer
	Telemetry *telemetry.Instance
}

// Host manages this machine's role in hosting the control state. Every machine has a Host, which
// runs a NATS server only while the machine is in the control group.
type Host struct {
	o   Options
	net *machines.Network
	t   *telemetry.Instance

	changing    sync.Mutex // held while this machine changes the control group
	starting    sync.Mutex // held while the fallback server starts
	reconciling sync.Mutex // held by reconcile
	detours     *detours

	mu           sync.Mutex             // guards the following fields
	servers      map[uint64]*natsServer // by machines.Group.Generation
	moving       bool                   // the control state is being copied, so clients are refused
	moved        time.Time              // end of the last attempt to copy the control state
	leaving      machines.ID            // the machine that is about to be removed
	leavingSince time.Time
}

// New returns the Host of a machine. Until Start is called, the Host only serves the machine's copy
// of the control state.
func New(n *machines.Network, o Options) *Host {
	h := &Host{
		o: o, net: n, t: o.Telemetry, servers: map[uint64]*natsServer{},
		detours: &detours{added: make(chan struct{}, 1), open: map[*detour]struct{}{}},
	}
	n.Serve(exportService, h.serveExport)
	return h
}

// Start starts this machine's NATS server in the lifecycle group g, if the machine hosts the
// control state.
//
// If the control state has never left this machine, the state is ready when Start returns. The
// result `known` is then the local copy that the state was checked against, or nil. If the control
// state has moved, the caller has to wait until Probe succeeds.
func (h *Host) Start(g *lifecycle.Group) (ready bool, known *control.Copy, err error) {
	h.t.Registry.MustRegister(h)
	g.Defer("NATS", func(context.Context) error { h.stopServers(func(uint64) bool { return true }); return nil })
	g.Go("connections to NATS", h.endDetours)
	h.t.Health.Warn("control state", func() []string {
		if srv := h.local(); srv != nil {
			if err := srv.Gone(); err != nil {
				return []string{err.Error()}
			}
		}
		return nil
	})

	if group := h.Group(); group.Edition > firstEdition || h.excludedFrom(group) {
		return false, nil, h.reconcile()
	}
	known, err = h.startFirst(g.Context())
	return true, known, err
}

// Maintain starts the background tasks in g that move the control state to three hosts, and replace
// removed hosts.
func (h *Host) Maintain(g *lifecycle.Group) {
	h.net.Serve(prepareService, commandHandler(h.prepare))
	h.net.Serve(evacuateService, commandHandler(h.evacuateHere))
	g.Go("control state", h.run)
	g.Defer("connections to other machines", h.leaveDeadUplink)
}

// CheckReplicas starts the background task in g that rebuilds corrupt replicas of the control state.
// The given mirror must follow the control state over the given connection.
func (h *Host) CheckReplicas(g *lifecycle.Group, mirror *control.Mirror, conn *rpc.Conn) {
	g.Go("replicas of the control state", (&replicaCheck{Host: h, mirror: mirror, conn: conn}).run)
}

// Group returns the current control group. The group has no hosts until this machine invites
// another machine or joins a cluster.
func (h *Host) Group() machines.Group {
	cluster, _ := h.net.Cluster()
	cluster.Control.Edition = max(cluster.Control.Edition, firstEdition)
	return cluster.Control
}

// excludedFrom reports whether a control group has hosts, and this machine is not among them.
func (h *Host) excludedFrom(group machines.Group) bool {
	return len(group.Hosts) > 0 && !group.Has(h.net.Self())
}

// local returns this machine's NATS server of the current control group. The result is nil if there
// is no such server, and while the control state is being moved.
func (h *Host) local() *natsServer {
	group := h.Group()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.moving || h.excludedFrom(group) {
		return nil
	}
	return h.servers[group.Generation()]
}

// server returns the local NATS server with the given machines.Group.Generation, or nil.
func (h *Host) server(generation uint64) *natsServer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.servers[generation]
}

// Describe implements prometheus.Collector. Describe sends no descriptors, because the metrics
// exist only while the machine hosts the control state.
func (h *Host) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (h *Host) Collect(all chan<- prometheus.Metric) {
	if srv := h.local(); srv != nil {
		srv.metrics.Collect(all)
	}
}

// run calls maintain periodically and whenever the machine list changes, until ctx ends.
func (h *Host) run(ctx context.Context) error {
	var changed <-chan struct{}
	when := work.Schedule{
		Period: maintainInterval, Prompt: true, Retry: firstMoveRetry, MaxRetry: longestMoveRetry,
		Wait: func(ctx context.Context, pause time.Duration) { patience.Doze(ctx, pause, changed) },
	}

	return h.t.Jobs.Repeat(ctx, "control-hosts", when, func(ctx context.Context) error {
		changed = h.net.Changed()
		err := h.maintain(ctx)
		if errors.Is(err, errStuck) {
			return work.Fatal(err)
		}
		if err != nil && ctx.Err() == nil {
			h.t.Logger.InfoContext(ctx, "cannot move the control state to three hosts yet", "error", err)
			changed = nil // a change of the machine list does not cut the backoff short
		}
		return err
	})
}

// maintain moves the control state to three hosts once that is possible, and replaces removed
// hosts. Only a failed move is returned as an error.
func (h *Host) maintain(ctx context.Context) error {
	if !h.tryReconcile(ctx) {
		return nil
	}
	h.changing.Lock()
	defer h.changing.Unlock()
	if next, ok := h.planMove(ctx); ok {
		return h.move(ctx, next)
	}
	if err := h.replaceRemoved(ctx); err != nil { // retried without backoff
		h.t.Logger.DebugContext(ctx, "cannot replace a host of the control state yet", "error", err)
	}
	return nil
}

// tryReconcile calls reconcile, logs its error, and reports whether it succeeded.
func (h *Host) tryReconcile(ctx context.Context) bool {
	err := h.reconcile()
	if err != nil {
		h.t.Logger.ErrorContext(ctx, "cannot start this machine's NATS server for the control state", "error", err)
	}
	return err == nil
}

// reconcile runs a local NATS server if this machine is in the current control group, and stops the
// servers of earlier groups.
func (h *Host) reconcile() error {
	h.reconciling.Lock()
	defer h.reconciling.Unlock()

	group := h.Group()
	if group.Edition == firstEdition {
		return nil
	}

	here := group.Has(h.net.Self())
	current := group.Generation()
	switch srv := h.server(current); {
	case here && srv == nil:
		if err := h.startServer(group); err != nil {
			return err
		}
	case here && srv.router != nil:
		srv.router.add(group.Hosts)
	}
	h.stopServers(func(generation uint64) bool { return generation < current || generation == current && !here })
	return nil
}
