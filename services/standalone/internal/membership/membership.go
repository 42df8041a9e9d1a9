// Package membership makes a machine part of a cluster. The package handles invitations, joins and
// removals, the connections between machines, and the NATS servers that host the control state.
//
// A `hangar server` has one [Member], which connects the server's services to NATS and to other
// machines. A machine that has joined a cluster of separate processes is called a guest, and has a
// [Guest] instead of a Member. `hangar nats` admits guest machines with [AcceptGuests]. The caller
// drives every step: this package never calls back.
//
// The subpackages are the parts of this component:
//
//   - machines: machine identities, the replicated machine list, and authenticated connections.
//   - controlgroup: the hosts of the control state and their NATS servers.
//   - joinserver: the endpoint through which machines join a cluster of separate processes.
//   - relay: the filter that keeps idle NATS traffic off the links between sites.
package membership

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership/controlgroup"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// defaultZone is the default of HANGAR_ZONE. A joined machine with the default uses the zone that
// it was assigned when it joined.
const defaultZone = "local"

// Options describe this machine.
type Options struct {
	// Dir is the data directory.
	Dir string
	// Listen, Announce and Peers are network addresses for connections between machines: see
	// machines.Options.
	Listen          string
	Announce, Peers []string
	// NATSListen and NATSToken open the NATS server of a single machine to external clients.
	NATSListen, NATSToken string
	Zone, Version         string
	// Out receives messages for the operator.
	Out       io.Writer
	Telemetry *telemetry.Instance
	// Now is the clock used to expire invitations; nil means time.Now.
	Now func() time.Time
}

func (o Options) network() machines.Options {
	name, err := os.Hostname()
	if err != nil {
		name = "unknown"
	}
	n := machines.Options{Dir: o.Dir, Listen: o.Listen, Announce: o.Announce, Peers: o.Peers, Name: name, Now: o.Now}
	if o.Telemetry != nil {
		n.Log = o.Telemetry.Logger
	}
	return n
}

// zone returns the zone that was set explicitly, or else the zone in which the machine has joined.
func (o Options) zone(n *machines.Network) string {
	if cluster, joined := n.Cluster(); joined && o.Zone == defaultZone {
		return cluster.Zone
	}
	return o.Zone
}

// Join redeems an invitation, and sets up the data directory for a member of the inviter's cluster.
// Join needs no Options.Telemetry, and may be repeated.
func Join(ctx context.Context, o Options, r machines.Request) error {
	if _, err := recovery.Find(o.Dir); err == nil && !machines.HasState(o.Dir) {
		return fmt.Errorf("%s already contains a store, which cannot be merged into another: choose an empty directory, then copy the buckets with hangar import", o.Dir)
	}
	notify := func(line string) { fmt.Fprintln(o.Out, line) }
	return machines.Join(ctx, o.network(), r, notify, func(a machines.Access) error {
		if a.Authenticated {
			if err := control.RequireAuthentication(o.Dir); err != nil {
				return err
			}
		}
		return datadir.WriteAccess(o.Dir, datadir.Access{AccessKey: a.AccessKey, Bucket: a.Bucket, Loopback: true, Guest: a.Guest})
	})
}

// Member manages the cluster membership of a `hangar server`, even if the server is still the only
// machine. A server calls Open, Start, SetNodes, Attach and AwaitCluster, in this order. The server
// calls Expose before it starts its storage nodes, and MarkServing afterwards. The server calls
// Maintain once its Admin API is up.
type Member struct {
	o       Options
	net     *machines.Network
	host    *controlgroup.Host
	local   Local         // set by Attach, before serving is closed
	serving chan struct{} // closed by MarkServing

	saidWaiting sync.Once
	justJoined  bool // the machine's roles were proposed during this run of the process
}

// Local holds the components of this process that a Member uses.
type Local struct {
	Mirror       *control.Mirror
	Admin        *rpc.Conn
	Meta, Blocks Node
}

// Node is a storage node of this machine.
type Node struct {
	Dir  string
	Conn *rpc.Conn
}

// Open reads the machine list in the data directory, without opening a port or writing a file.
func Open(o Options) (m *Member, err error) {
	m = &Member{o: o, serving: make(chan struct{})}
	network := o.network()
	network.Report, network.Access, network.Ready = m.report, m.access, m.serving
	if m.net, err = machines.Open(network); err != nil {
		return nil, err
	}
	m.host = controlgroup.New(m.net, controlgroup.Options{Dir: o.Dir, Listen: o.NATSListen, Token: o.NATSToken, Out: o.Out, Telemetry: o.Telemetry})
	return m, nil
}

// access returns the settings that a joining machine receives from this one.
func (m *Member) access() machines.Access {
	a, err := datadir.ReadAccess(m.o.Dir)
	if err != nil {
		m.o.Telemetry.Logger.Warn("cannot read the access key for a joining machine", "error", err)
	}
	return machines.Access{AccessKey: a.AccessKey, Bucket: a.Bucket, Authenticated: m.local.Mirror.Seals().Stored().Authenticated}
}

// report returns this machine's answer to a ping.
func (m *Member) report() machines.Report {
	r := machines.Report{HostedEdition: m.host.HostedEdition(), Level: feature.Newest}
	select {
	case <-m.serving:
		_, r.Revision = m.local.Mirror.Known()
	default:
		r.Starting = true
	}
	return r
}

// InCluster reports whether this machine has ever invited another machine or joined a cluster.
func (m *Member) InCluster() bool {
	_, joined := m.net.Cluster()
	return joined
}

// ControlReplicas returns the number of hosts of the control state, or 0 while InCluster is false.
func (m *Member) ControlReplicas() int { return len(m.host.Group().Hosts) }

// InProcessConn connects a service to the local NATS server, or to a substitute if that server is
// unavailable: see rpc.Options.InProcess.
func (m *Member) InProcessConn() (net.Conn, error) { return m.host.InProcessConn() }

// Dial connects to a storage node of another machine: see rpc.Options.Dial. The address has the id
// of the machine as its host, and the name of the service as its port.
func (m *Member) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	var id machines.ID
	if err := id.UnmarshalText([]byte(host)); err != nil {
		return nil, err
	}
	return m.net.Dial(ctx, id, service)
}

// SetNodes publishes the ids of this machine's storage nodes in the machine list.
func (m *Member) SetNodes(nodes ...object.NodeID) error {
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = n.String()
	}
	return m.net.SetNodes(ids)
}

// Attach gives the Member the control state mirror and the services' connections, once they exist.
func (m *Member) Attach(l Local) { m.local = l }

// Expose lets other machines connect to this machine's NATS server.
func (m *Member) Expose() { m.host.AcceptClients() }

// Inlet lets other machines connect to a storage node, under a name that is unique on this machine.
func (m *Member) Inlet(name string) rpc.Inlet {
	return rpc.Inlet{On: m.net.Listen(name), Announce: net.JoinHostPort(m.net.Self().String(), name), Afar: true}
}

// Splice copies between two connections until one of them or ctx ends, and closes both.
func Splice(ctx context.Context, a, b net.Conn) { machines.Splice(ctx, a, b) }

// MarkServing records that the storage nodes are serving. Joining machines are admitted only after
// this call.
func (m *Member) MarkServing() { close(m.serving) }

// CheckReplicas starts a background task in g that rebuilds a corrupt control state. Call it before
// the first write of a start, which a corrupt leader blocks.
func (m *Member) CheckReplicas(g *lifecycle.Group) {
	m.host.CheckReplicas(g, m.local.Mirror, m.local.Admin)
}

// Maintain starts a background task in g that moves the control state between machines when
// necessary.
func (m *Member) Maintain(g *lifecycle.Group) { m.host.Maintain(g) }
