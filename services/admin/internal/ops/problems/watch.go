package problems

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/machines"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/lease"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/outage"
)

// watchInterval is the interval at which Watch updates the list from cached information.
const watchInterval = 5 * time.Second

// Examine asks all processes for their status, probes other zones and machines, and reads the backup
// status. The resulting Health thus has the findings of every command that returned before the call.
// For a cluster of joined machines, Examine also returns their Overview.
func (o *Ops) Examine(ctx context.Context) (_ Health, v *machines.Overview, err error) {
	o.Fleet.Refresh(ctx, 0)
	_ = o.Outages.Look(ctx) // Health reads the result
	if o.Machines.Joined() {
		if v, err = o.Machines.Overview(ctx); err != nil {
			return Health{}, nil, err
		}
		o.overview.Store(new(v.Overview))
	}
	if o.Health().Readable {
		o.RefreshBackups(ctx)
	}
	return o.Health(), v, nil
}

// Watch keeps the list current while no client asks for it, until ctx ends. To keep an idle cluster
// quiet, it probes only during an outage, and otherwise reads the backup status once per interval.
func (o *Ops) Watch(ctx context.Context, interval time.Duration) error {
	var read time.Time
	return o.Jobs.Repeat(ctx, "problems", work.Schedule{Period: watchInterval}, func(ctx context.Context) (err error) {
		h := o.Health()
		v := o.overview.Load()
		due := simtime.Since(read) >= interval
		switch {
		case !h.Readable || !o.Connected() || v != nil && !v.Serves || due && h.Status != Healthy:
			probe, cancel := context.WithTimeout(ctx, time.Minute)
			if _, _, err = o.Examine(probe); err != nil && ctx.Err() == nil {
				o.Log.WarnContext(ctx, "cannot check the other machines", "error", err)
			}
			cancel()
		case due:
			o.RefreshBackups(ctx)
		}

		if due && h.Readable {
			read = simtime.Now()
		}
		return err
	})
}

// SendsAlerts reports whether this process holds the lease for an alert destination. A process that
// is cut off from the holder takes over, because a duplicate is better than no alert.
func (o *Ops) SendsAlerts(ctx context.Context, destination string) bool {
	if !o.Connected() {
		return true
	}
	o.Fleet.Refresh(ctx, fleet.Recent)
	var reachable []nodeapi.Node
	for _, n := range o.Fleet.Cached() {
		if n.Up && !partitioned(o.Outages.Now(), n) {
			reachable = append(reachable, n.Node)
		}
	}
	return lease.Alerts(destination).Holder(o.Self, reachable) == o.Self
}

// partitioned reports whether a node is in an unreachable zone and has not answered since the
// outage began. Only metadata nodes are probed, so a zone also counts as unreachable if just its
// metadata node is down.
func partitioned(out *outage.Outage, n ops.Node) bool {
	return out != nil && slices.ContainsFunc(out.Zones, func(z outage.Zone) bool {
		// LastSeen is the time at which a node listing ended, up to nodeapi.Window after the node
		// answered.
		return z.Name == n.Zone && !n.LastSeen.After(z.Since.Add(nodeapi.Window))
	})
}
