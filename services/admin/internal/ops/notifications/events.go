// Package notifications manages the targets and queues of event notifications.
package notifications

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/notify"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lease"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Rows metaapi.Rows
	// Notify is nil if this process has no targets.
	Notify *notify.Sender
}

// Sends reports whether this process holds the lease for sending events to targets.
func (o *Ops) Sends(ctx context.Context, targets ...setting.Target) bool {
	var names []string
	for _, t := range targets {
		names = append(names, t.String())
	}
	l := lease.Events(names)
	// Listing the processes costs traffic, and is needless while no other process can hold the lease.
	if slices.ContainsFunc(l.Candidates(ops.Live(o.Fleet)), func(id object.NodeID) bool { return id != o.Self }) {
		o.Fleet.Refresh(ctx, fleet.Recent)
	}
	return l.Holder(o.Self, ops.Live(o.Fleet)) == o.Self
}

// Targets returns the event targets that at least one running admin process can send to.
func (o *Ops) Targets(ctx context.Context) (all []string) {
	if o.Notify != nil {
		all = o.Notify.Known()
	}
	o.Fleet.Refresh(ctx, fleet.Recent)
	for _, n := range o.Fleet.Cached() {
		if n.Up {
			all = append(all, n.Targets...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// CheckTargets refuses bucket notifications for targets that no admin process has configured. Errors:
// Invalid, with S3's message.
func (o *Ops) CheckTargets(ctx context.Context, settings []setting.Change) error {
	for _, c := range settings {
		var all setting.Notifications
		if c.Name != "notifications" || len(c.Value) == 0 || json.Unmarshal(c.Value, &all) != nil || len(all) == 0 {
			continue // malformed settings are refused elsewhere
		}
		known := o.Targets(ctx)
		for _, n := range all {
			if t, _, err := setting.ParseTarget(n.ARN); err == nil && !slices.Contains(known, t.String()) {
				return fault.Wrap(fault.Invalid, setting.ErrArgument,
					"A specified destination ARN does not exist or is not well-formed. Verify the destination ARN: the operator of this store configures the targets (HANGAR_EVENT_TARGETS)")
			}
		}
	}
	return nil
}

// route is a pair of an event source and a target.
type route struct {
	notify.Route
	// Name is the bucket's last known name, or the name of the log; empty if no event was sent yet.
	Name string
	// Ended is true if the bucket was deleted, or no longer has a notification for the target.
	Ended bool
}

// routes lists each configured pair of an event source (a bucket or an audit log) and a target. It
// also lists pairs that are no longer configured but may still have queued events.
func (o *Ops) routes(ctx context.Context) ([]route, error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return nil, err
	}

	noted, err := notify.Noted(ctx, o.Rows)
	if err != nil {
		return nil, err
	}

	var all, others []route
	for _, b := range o.View().Buckets() {
		for _, t := range notify.Targets(b) {
			r := notify.Route{Bucket: b.ID, Target: t}
			all = append(all, route{Route: r, Name: noted[r]})
			delete(noted, r)
		}
	}

	for r, name := range noted {
		_, log := audit.LogAt(r.Bucket)
		others = append(others, route{Route: r, Name: name, Ended: !log})
	}
	slices.SortFunc(others, func(a, b route) int { return strings.Compare(a.About(), b.About()) })
	return append(all, others...), nil
}

// EventRoutes lists the targets, and all pairs of event source and target with their backlogs.
func (o *Ops) EventRoutes(ctx context.Context) (adminv2.EventRoutes, error) {
	all, err := o.routes(ctx)
	if err != nil {
		return adminv2.EventRoutes{}, err
	}

	out := adminv2.EventRoutes{Targets: append([]string{}, o.Targets(ctx)...), Routes: []adminv2.EventRoute{}}
	for _, r := range all {
		status := adminv2.EventRoute{
			BucketID: adminv2.Bucket(r.Bucket), Aliases: append([]string{}, o.View().GlobalAliases(r.Bucket)...), Name: r.Name, Ended: r.Ended,
			Target: r.Target.String(), Known: slices.Contains(out.Targets, r.Target.String()), Problem: o.problem(r.Route),
		}
		q := r.Queue(o.Rows)
		if status.Waiting, err = q.Backlog(ctx); err == nil && status.Waiting > 0 {
			status.OldestKey, status.Oldest, err = notify.Oldest(ctx, q)
		}
		if err != nil {
			return out, err
		}

		if _, log := audit.LogAt(r.Bucket); log {
			status.OldestKey = ""
		}
		out.Routes = append(out.Routes, status)
	}
	return out, nil
}

// problem returns the warning that the sending process reports for a route, or "".
func (o *Ops) problem(r notify.Route) string {
	for _, n := range o.Fleet.Cached() {
		if text := n.FailingRoutes[r.ID()]; n.Up && text != "" {
			return text
		}
	}
	return ""
}

// DropEvents discards a bucket's queued events for a target: the events of one object, or of all
// objects if the object key is empty. The bucket is given by id, or by the name that EventRoutes
// returns. DropEvents returns the number of discarded events, and whether another call is needed
// for the remaining events. Errors: NotFound; Invalid if several pairs of bucket and target match.
func (o *Ops) DropEvents(ctx context.Context, target, bucket, key string) (dropped int, more bool, err error) {
	all, err := o.routes(ctx)
	if err != nil {
		return 0, false, err
	}

	all = slices.DeleteFunc(all, func(r route) bool {
		named := bucket == r.Name || bucket == r.Bucket.String() || bucket == r.Bucket.Long() || slices.Contains(o.View().GlobalAliases(r.Bucket), bucket)
		return !named || target != r.Target.String() && target != r.Target.Name
	})
	if len(all) == 0 {
		return 0, false, fault.New(fault.NotFound, "no events of %q go to %q: hangar events status lists buckets and targets", bucket, target)
	}
	if len(all) > 1 {
		return 0, false, fault.New(fault.Invalid, "several routes match: name the bucket by its id, and the target with its kind, such as %s", all[0].Target)
	}

	r := all[0]
	dropped, more, err = r.Drop(ctx, o.Rows, key)
	if err == nil && !more && key == "" && !slices.Contains(o.Targets(ctx), r.Target.String()) {
		err = r.Forget(ctx, o.Rows) // no sender exists to clean up the route
	}
	return dropped, more, err
}

// TestEvent sends a test event to a target.
func (o *Ops) TestEvent(ctx context.Context, target string) error {
	if o.Notify == nil {
		return fault.New(fault.NotFound, "this admin process has no event targets: set HANGAR_EVENT_TARGETS")
	}
	return o.Notify.Test(ctx, target, o.Now())
}
