package metaclient

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Zones tells a Client the zone of each node, so that it can detect when other zones are
// unreachable. The zero value means that all nodes are in one zone.
type Zones struct {
	// Home is the zone of this process.
	Home string
	// Zone returns the zone of a node, or "" if the zone is unknown.
	Zone func(object.NodeID) string
	// Heard, Unsettled and ProbeUplink have the same meaning as in outage.Options.
	Heard       func() map[object.NodeID]time.Duration
	Unsettled   func() bool
	ProbeUplink func(context.Context) bool
}

// far reports whether a node is known to be in another zone.
func (z Zones) far(n object.NodeID) bool {
	at := z.Zone(n)
	return at != "" && at != z.Home
}

// watchZones starts detecting zone outages, if this process has a zone.
func (c *Client) watchZones(z Zones) {
	if z.Home == "" {
		return
	}

	c.zone = z.Zone
	c.outages = outage.New(outage.Options{
		Home: z.Home, Zone: z.Zone, Heard: func() map[object.NodeID]time.Duration { return c.heard(z) }, Ask: c.ping,
		Unsettled: z.Unsettled, ProbeUplink: z.ProbeUplink,
		Nodes: func() []object.NodeID {
			if ring := c.place().ring; ring != nil {
				return ring.Nodes
			}
			return nil
		},
	})
}

// heard implements outage.Options.Heard. Any answer from a node counts as a sign of life, because a
// ping may be queued behind many requests.
func (c *Client) heard(z Zones) map[object.NodeID]time.Duration {
	heard := map[object.NodeID]time.Duration{}
	for n, l := range c.peers.All() {
		if at := l.LastHeard(); !at.IsZero() {
			heard[n] = time.Since(at)
		}
	}

	if z.Heard != nil {
		for n, ago := range z.Heard() {
			if answered, known := heard[n]; !known || ago < answered {
				heard[n] = ago
			}
		}
	}
	return heard
}

// Outages returns the detector of unreachable zones, or nil if all nodes are in one zone.
func (c *Client) Outages() *outage.Watch { return c.outages }

// While returns a context for work that ends with a write of the given row. The context is
// canceled, with the zone outage as its cause, once too few of the row's replicas are reachable.
// The caller must call the returned function when the work ends.
func (c *Client) While(ctx context.Context, key metaapi.RowKey) (_ context.Context, done func()) {
	o := &operation{Client: c, key: &key, co: register.NewPut(c.clock, c.timing, nil)}
	return c.outages.While(ctx, o.lacksQuorum)
}

// Away returns the outage that currently makes node n unreachable, or nil if there is none. The
// node may belong to any service.
func (c *Client) Away(n object.NodeID) error {
	return c.outages.Check(func(out *outage.Outage) bool { return out.Silent(c.zone(n)) })
}

// ping checks that a node answers. It sends a read with epoch 0, which the node refuses without
// touching any row.
func (c *Client) ping(ctx context.Context, n object.NodeID) (err error) {
	p := c.place()
	door := p.doors()[n]
	a := metarpc.Asked{Key: &metaapi.RowKey{Table: metaapi.Objects}, Request: register.Request{Kind: register.Read, Stale: true}}
	to := rpc.Target{Subject: door, Nodes: []object.NodeID{n}, Doors: []string{door}}
	gone := c.caller.Gather(ctx, to, a.Message(), func(a rpc.Answer) bool {
		if a.Err != nil && (failure(a.Err) == register.Absent || failure(a.Err) == register.Silent) {
			err = a.Err
		}
		return true
	})
	return cmp.Or(gone, err)
}

// silent returns the replicas of a partition that are unreachable during an outage.
func (c *Client) silent(s *slot, out *outage.Outage) (silent register.Set) {
	for i, n := range s.target.Nodes {
		if out.Silent(c.zone(n)) {
			silent |= 1 << i
		}
	}
	return silent
}

// lacksQuorum reports whether an outage leaves too few replicas for the operation. It is safe for
// concurrent use.
func (o *operation) lacksQuorum(out *outage.Outage) bool {
	if o.without != nil {
		return false
	}
	s := o.place().slot(o.key)
	cfg := s.config
	cfg.ReadOne = o.readOne()
	cfg.WriteOne = o.writeOne()
	return o.co.Blocked(cfg, o.silent(s, out))
}

// lacksNodes reports whether an outage leaves too few nodes to cover the partitions of a listing.
func (c *Client) lacksNodes(out *outage.Outage, parts func(*placement) []layout.Partition, one bool) bool {
	p := c.place()
	if len(p.slots) == 0 {
		return false
	}
	down := map[object.NodeID]bool{}
	for _, n := range p.ring.Nodes {
		down[n] = out.Silent(c.zone(n))
	}
	_, err := coverFor(p.ring, parts(p), wish{down: down}, one)
	return err != nil
}
