package membership

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/joinserver"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Guest represents a machine that has joined a cluster whose services run as separate processes.
// The machine's services reach NATS through the join server that each `hangar nats` runs: see
// docs/adr/0047.
type Guest struct {
	o   Options
	net *machines.Network

	mu    sync.Mutex
	nodes map[string]nodeapi.Node // the running nodes, by service; guarded by mu
}

// StartGuest connects this machine to a cluster of separate processes, in the lifecycle group g.
// StartGuest returns once it has reached the join server of a `hangar nats`.
func StartGuest(g *lifecycle.Group, o Options) (*Guest, error) {
	ctx := g.Context()
	n, err := machines.Open(o.network())
	if err != nil {
		return nil, err
	}
	if err := n.Start(ctx); err != nil {
		return nil, err
	}
	g.Go("NATS servers", n.Run)
	o.Zone = o.zone(n)
	s := &Guest{o: o, net: n, nodes: map[string]nodeapi.Node{}}
	return s, s.retry(ctx, "Waiting for the cluster", func() error { return joinserver.Probe(ctx, n, s.Services()[0]) })
}

// retry repeats a startup step until the step succeeds, and notifies the operator of the first
// failure.
func (s *Guest) retry(ctx context.Context, waiting string, step func() error) error {
	var said sync.Once
	err := patience.Retry{
		Delay: retryPause,
		If:    func(error) bool { return s.net.ErrIfRemoved() == nil },
		Notify: func(err error, _ time.Duration) {
			said.Do(func() { fmt.Fprintf(s.o.Out, "%s: %v\n", waiting, err) })
		},
	}.Do(ctx, step)
	if err == nil {
		return ctx.Err()
	}
	return cmp.Or(ctx.Err(), s.net.ErrIfRemoved(), err)
}

// Zone returns the zone of the machine's services.
func (s *Guest) Zone() string { return s.o.Zone }

// Services returns the services that the machine was admitted for. There is at least one.
func (s *Guest) Services() []string {
	part, _ := s.net.Part()
	return part.Services
}

// ConfigureRPC makes a service connect to NATS through the join server of a `hangar nats`.
func (s *Guest) ConfigureRPC(service string, o *rpc.Options) {
	joinserver.ConfigureRPC(s.net, service, o)
}

// SetNode records a node that has started to serve. Once all services run, the ids of the storage
// nodes are published in the machine list. A metadata node that has lost its rows restarts under a
// new id.
func (s *Guest) SetNode(n nodeapi.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[n.Service] = n
	if len(s.nodes) < len(s.Services()) {
		return
	}
	ids := []string{}
	for _, n := range s.storage() {
		ids = append(ids, n.ID.String())
	}
	if err := s.net.SetNodes(ids); err != nil {
		s.o.Telemetry.Logger.Warn("cannot publish the nodes of this machine", "error", err)
	}
}

// Node returns the node of a service, as recorded by SetNode.
func (s *Guest) Node(service string) (n nodeapi.Node, runs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, runs = s.nodes[service]
	return n, runs
}

// storage lists the nodes that store data. The caller holds mu.
func (s *Guest) storage() (nodes []nodeapi.Node) {
	for _, service := range []string{machines.Meta, machines.Blocks} {
		if n, runs := s.nodes[service]; runs {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// ProposeRoles stages the machine's roles in the layout, and returns the next steps for the
// operator. Once the roles have been staged, even by an earlier run of the process, ProposeRoles
// does nothing and returns "".
func (s *Guest) ProposeRoles(ctx context.Context, blockCapacity func(diskBytes int64) int64) (welcome string, err error) {
	part, unproposed := s.net.Part()
	if !unproposed {
		return "", nil
	}

	s.mu.Lock()
	nodes := s.storage()
	s.mu.Unlock()

	welcome = joinedIn + s.o.Zone
	if len(nodes) == 0 {
		return welcome + gatewayOnly, s.net.MarkProposed()
	}

	disk, err := process.Disk(s.o.Dir)
	if err != nil {
		return "", fmt.Errorf("%s: %w", s.o.Dir, err)
	}

	var roles []nodeapi.Proposal
	for _, n := range nodes {
		role := nodeapi.Proposal{Node: n.ID, Service: n.Service, CapacityBytes: disk.TotalBytes}
		if n.Service == machines.Blocks {
			role.CapacityBytes = blockCapacity(disk.TotalBytes)
			role.Witness = part.Witness
		}
		roles = append(roles, role)
	}

	if err := s.retry(ctx, "Waiting to stage the role of this machine", func() error { return joinserver.Propose(ctx, s.net, roles) }); err != nil {
		return "", err
	}
	return welcome + ", and stores nothing yet. Its role is staged. To review and apply it, run this where you ran hangar invite: hangar layout apply --wait", s.net.MarkProposed()
}
