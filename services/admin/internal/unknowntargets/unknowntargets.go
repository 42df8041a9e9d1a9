// Package unknowntargets reports the event targets that buckets use but no admin process has configured.
package unknowntargets

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/notify"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Monitor reports event targets that a bucket notification uses but no running admin process
// has configured. No process delivers the events queued for such a target, so the backlog would
// otherwise grow unnoticed. Safe for concurrent use.
type Monitor struct {
	Mirror *control.Mirror
	Fleet  *fleet.Monitor
	Rows   metaapi.Rows
	// Own returns the targets of this process.
	Own func() []string

	mu     sync.Mutex
	view   *control.View             // guarded by mu
	routes map[string][]notify.Route // computed from the field view, by target; guarded by mu
}

// find returns, for each unconfigured target, the routes (pairs of bucket and target) that lead to
// it. find does no I/O.
func (u *Monitor) find() map[string][]notify.Route {
	u.mu.Lock()
	defer u.mu.Unlock()

	if v := u.Mirror.View(); v != u.view {
		u.view, u.routes = v, map[string][]notify.Route{}
		for _, b := range v.Notifying() {
			for _, t := range notify.Targets(b) {
				u.routes[t.String()] = append(u.routes[t.String()], notify.Route{Bucket: b.ID, Target: t})
			}
		}
	}

	if len(u.routes) == 0 {
		return nil
	}
	known := u.Own()
	for _, n := range u.Fleet.Cached() {
		if n.Up {
			known = append(known, n.Targets...)
		}
	}

	unknown := maps.Clone(u.routes)
	maps.DeleteFunc(unknown, func(target string, _ []notify.Route) bool { return slices.Contains(known, target) })
	return unknown
}

// Warnings describes each unconfigured target.
func (u *Monitor) Warnings() (all []string) {
	unknown := u.find()
	for _, target := range slices.Sorted(maps.Keys(unknown)) {
		all = append(all, fmt.Sprintf("events for %s pile up, because no admin process knows that target: add it to HANGAR_EVENT_TARGETS, or remove the notifications that hangar events status lists", target))
	}
	return all
}

var (
	descUnknownBuckets = prometheus.NewDesc("hangar_events_unknown_target_buckets", "Buckets with a notification for a target that no running admin process knows.", []string{"target"}, nil)
	descUnknownWaiting = prometheus.NewDesc("hangar_events_unknown_target_waiting", "Events that wait for a target that no running admin process knows.", []string{"target"}, nil)
)

// Describe implements prometheus.Collector.
func (*Monitor) Describe(to chan<- *prometheus.Desc) {
	to <- descUnknownBuckets
	to <- descUnknownWaiting
}

// backlogTimeout bounds the counting of events during a scrape.
const backlogTimeout = 2 * time.Second

// Collect implements prometheus.Collector. A backlog that cannot be counted in time is left out.
func (u *Monitor) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), backlogTimeout)
	defer cancel()
	for target, routes := range u.find() {
		to <- prometheus.MustNewConstMetric(descUnknownBuckets, prometheus.GaugeValue, float64(len(routes)), target)
		if waiting, err := u.backlog(ctx, routes); err == nil {
			to <- prometheus.MustNewConstMetric(descUnknownWaiting, prometheus.GaugeValue, float64(waiting), target)
		}
	}
}

func (u *Monitor) backlog(ctx context.Context, routes []notify.Route) (sum int64, err error) {
	for _, r := range routes {
		n, err := r.Queue(u.Rows).Backlog(ctx)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}
