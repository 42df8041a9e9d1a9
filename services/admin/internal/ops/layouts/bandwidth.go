package layouts

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// SetLine sets the bandwidth limits for background traffic to and from a zone. Errors: NotFound if
// the zone has no node; Invalid.
func (o *Ops) SetLine(ctx context.Context, zone string, l allowance.Line) (ops.Receipt, error) {
	if !l.IsZero() && !o.isZone(zone) {
		return ops.Receipt{}, fault.New(fault.NotFound, "there is no zone %q: see hangar status", zone)
	}
	rev, err := o.Store.SetLine(ctx, zone, l)
	return o.Propagate(ctx, rev, err)
}

// isZone reports whether a role of the layout or a known process is in the zone.
func (o *Ops) isZone(zone string) bool {
	return slices.ContainsFunc(o.Roles(), func(r catalog.Role) bool { return r.Zone == zone }) ||
		slices.ContainsFunc(o.Fleet.Cached(), func(n ops.Node) bool { return n.Zone == zone })
}
