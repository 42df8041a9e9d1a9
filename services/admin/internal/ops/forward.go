package ops

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxGatewayAttempts bounds the gateways that DialGateway tries. After refreshing the list of
// nodes, DialGateway may try the same number of gateways again.
const maxGatewayAttempts = 3

// UseGateway makes DialGateway connect to e and no other gateway.
func (o *Cluster) UseGateway(e forward.Endpoint) { o.ownGateway.Store(&e) }

// DialGateway connects to a gateway for one request of the console. Errors: Unavailable.
func (o *Cluster) DialGateway(ctx context.Context) (*forward.Conn, error) {
	conn, err := o.dialKnownGateway(ctx)
	if err != nil { // the list of nodes may be a minute old
		o.Fleet.Refresh(ctx, fleet.Recent)
		conn, err = o.dialKnownGateway(ctx)
	}
	return conn, err
}

func (o *Cluster) dialKnownGateway(ctx context.Context) (conn *forward.Conn, err error) {
	all := o.gatewayEndpoints()
	if len(all) == 0 {
		return nil, fault.New(fault.Unavailable, "no gateway is available for the console: start one, or upgrade the gateways to the version of the admin service")
	}
	for _, e := range all[:min(len(all), maxGatewayAttempts)] {
		if conn, err = e.DialFrom(ctx, o.Host); err == nil {
			return conn, nil
		}
	}
	return nil, fault.New(fault.Unavailable, "the admin service cannot connect to the S3 port of a gateway: %v", err)
}

// gatewayEndpoints lists the running gateways, ordered by zone (the local zone first), then by
// start time (newest first).
func (o *Cluster) gatewayEndpoints() (all []forward.Endpoint) {
	if own := o.ownGateway.Load(); own != nil {
		return []forward.Endpoint{*own}
	}

	nodes := o.Fleet.Cached()
	zone := ""
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == o.Self }); i >= 0 {
		zone = nodes[i].Zone
	}

	distance := func(n Node) int {
		if n.Zone == zone {
			return 0
		}
		return 1
	}

	nodes = slices.DeleteFunc(nodes, func(n Node) bool { return n.Service != ServiceGateway || !n.Up })
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Or(distance(a)-distance(b), b.Started.Compare(a.Started)) })
	for _, n := range nodes {
		if e, ok := forward.ReadAnnouncement(o.View().Seals(), n.Endpoint); ok {
			all = append(all, e)
		}
	}
	return all
}
