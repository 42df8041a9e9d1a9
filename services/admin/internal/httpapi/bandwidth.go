package httpapi

import (
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func setZoneLimit(c call, in adminv2.ZoneLimit) (none adminv2.ZoneLimits, _ error) {
	if in.Zone == "" {
		return none, invalid("zone is required")
	}
	if err := c.applied(c.s.ops.Layouts.SetLine(c.ctx, in.Zone, in.Line)); err != nil {
		return none, err
	}
	return adminv2.ZoneLimits{ZoneLimits: wire.DescribeLimits(c.s.ops.View().Lines)}, nil
}
