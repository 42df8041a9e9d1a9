package process

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Runtime holds the parts that a process provides to one of its services. The function Wire of each
// service derives the service's dependencies from it.
type Runtime struct {
	Host host.Host
	Zone string
	// Conn answers as the service's node.
	Conn      *rpc.Conn
	Mirror    *control.Mirror
	Telemetry *telemetry.Instance
	// Now is the wall clock, and Clock is its guard.
	Now   func() time.Time
	Clock *ClockGuard
	// Buffers is the process's memory for blocks. It may be nil.
	Buffers *blockcodec.Buffers
}

// Runtime returns the runtime of the only service of p.
func (p *Process) Runtime() Runtime {
	buffers, _ := p.id.Buffers.(*blockcodec.Buffers)
	return Runtime{
		Host: p.host, Zone: p.id.Node.Zone, Conn: p.Conn, Mirror: p.Mirror, Telemetry: p.Telemetry,
		Now: p.Now, Clock: p.Clock, Buffers: buffers,
	}
}

// Clients reach the storage nodes. The services of one process share them.
type Clients struct {
	// Quorum always waits for a majority. Decisions to delete data need that.
	Quorum *metaclient.Client
	// Rows and Blocks follow the cluster's consistency mode.
	Rows   *metaclient.Client
	Blocks *blockrpc.Client
}

// ClientOptions adapt Clients to a machine that has storage nodes of its own.
type ClientOptions struct {
	// Near selects the metadata nodes that reads prefer. The default is the nodes in the same zone.
	Near func(object.NodeID) bool
	// StragglerBytes is as in blockrpc.Options.
	StragglerBytes int64
}

// NewClients returns clients that are closed when g stops.
func (r Runtime) NewClients(g *lifecycle.Group, o ClientOptions) (c Clients, err error) {
	rings := Rings{r.Mirror}
	if o.Near == nil {
		o.Near = rings.Near(r.Zone)
	}

	clock := register.NewClock(register.NewNode(), r.Now)
	c.Quorum = metaclient.New(r.Conn, rings, clock, metaclient.Options{Near: o.Near, Zones: r.zones(), Outboxes: rings.Outboxes})
	c.Rows = metaclient.New(r.Conn, rings, clock, metaclient.Options{
		Near: o.Near, Zones: r.zones(), Outboxes: rings.Outboxes, ReadOne: rings.ReadOne, WriteOne: rings.WriteOne,
	})
	c.Blocks, err = blockrpc.NewClient(r.Conn, rings.Blocks, blockrpc.Options{
		Buffers: r.Buffers, WriteOne: rings.WriteOne, Far: rings.Far(r.Zone),
		Away: c.Rows.Away, StragglerBytes: o.StragglerBytes,
	})
	if err != nil {
		return Clients{}, err
	}

	g.Defer("block client", func(context.Context) error {
		c.Blocks.Close()
		return nil
	})
	return c, nil
}

// NewQuorumClient returns a metadata client for a process that runs only storage nodes.
func (r Runtime) NewQuorumClient() *metaclient.Client {
	rings := Rings{r.Mirror}
	clock := register.NewClock(register.NewNode(), r.Now)
	return metaclient.New(r.Conn, rings, clock, metaclient.Options{Near: rings.Near(r.Zone), Outboxes: rings.Outboxes})
}

func (r Runtime) zones() metaclient.Zones {
	return metaclient.Zones{
		Home: r.Zone, Zone: Rings{r.Mirror}.Zone, Heard: r.Conn.Heard, Unsettled: r.Conn.Unsettled, ProbeUplink: r.Conn.ProbeUplink,
	}
}
