package setup

import (
	"context"
	"reflect"

	"hangar.example/hangar.git/shared/cluster/allowance"
)

// ApplyZoneLimits stores the bandwidth limits from HANGAR_ZONE_LIMITS. A failure is only logged,
// because client requests do not depend on the limits.
func (o *Ops) ApplyZoneLimits(ctx context.Context, limits allowance.Limits) error {
	if err := o.Mirror.WaitSynced(ctx); err != nil {
		return err
	}
	for zone, line := range limits {
		if lines := o.Mirror.View().Lines; lines != nil && reflect.DeepEqual(lines.Zones[zone], line) {
			continue
		}
		if _, err := o.Store.SetLine(ctx, zone, line); err != nil {
			o.Log.ErrorContext(ctx, "cannot set a limit of HANGAR_ZONE_LIMITS", "zone", zone, "error", err)
		}
	}
	return nil
}
