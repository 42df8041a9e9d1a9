// Package replicationlag polls the backlog of bucket replication, for metrics and warnings.
package replicationlag

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/runtime/work"
)

// replicationPollInterval is the minimum interval between polls of the replication backlog. Without
// replication targets, a poll sends no requests.
const replicationPollInterval = 15 * time.Second

// Monitor caches the status of the replication targets for metrics and warnings. Safe for
// concurrent use.
type Monitor struct {
	Ops *controlplane.Plane

	mu       sync.Mutex
	lags     map[string]lag // guarded by mu; by the name of the target
	warnings []string       // guarded by mu
}

// lag is the total replication backlog of all targets with the same name.
type lag struct {
	waiting, bytes, uncompared, refused, blocked int64
	behind                                       time.Duration
}

// Run polls the status of the replication targets until ctx ends.
func (w *Monitor) Run(ctx context.Context) error {
	var seen *control.View
	var buckets []*catalog.Bucket
	when := work.Schedule{Period: replicationPollInterval, Prompt: true, Pause: func(took time.Duration) time.Duration {
		const share = 50 // poll less often if a long backlog is slow to count
		return max(replicationPollInterval, share*min(took, 5*time.Second))
	}}

	return w.Ops.Jobs.Repeat(ctx, "replication-status", when, func(ctx context.Context) error {
		if v := w.Ops.View(); v != seen {
			seen, buckets = v, v.Replicated()
		}
		return w.poll(ctx, seen, buckets)
	})
}

func (w *Monitor) poll(ctx context.Context, v *control.View, buckets []*catalog.Bucket) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	lags := map[string]lag{}
	warnings := []string(nil)
	var unrecorded error
	for _, b := range buckets {
		for i := range b.Remotes {
			r := &b.Remotes[i]
			if len(b.RulesFor(r.ID)) == 0 {
				continue
			}

			s, err := w.Ops.Remotes.RemoteStatus(ctx, b, r)
			if err != nil {
				return err
			}

			unrecorded = errors.Join(unrecorded, w.Ops.Remotes.RecordIdentity(ctx, b, r, &s))
			lags[r.Name] = lags[r.Name].plus(&s, w.Ops.Now())
			name := v.BucketLabel(b.ID)
			if s.Problem != "" {
				warnings = append(warnings, fmt.Sprintf("bucket %s is not replicated to %s since %s: %s", name, r.Name, s.Since.Format(time.RFC3339), s.Problem))
			} else if s.Refused.Ahead > 0 {
				warnings = append(warnings, fmt.Sprintf("%s has newer data than bucket %s: hangar replicate fetch %[2]s %[1]s copies it back", r.Name, name))
			} else if s.Refused.Changes > 0 {
				warnings = append(warnings, fmt.Sprintf("%s lacks %d of the changes of bucket %s: hangar replicate status says why", r.Name, s.Refused.Changes, name))
			}
		}
	}

	const maxWarnings = 10
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lags, w.warnings = lags, warnings[:min(len(warnings), maxWarnings)]
	return unrecorded
}

func (l lag) plus(s *replication.Status, now time.Time) lag {
	l.waiting, l.bytes, l.uncompared = l.waiting+s.Waiting.Changes, l.bytes+s.Waiting.Bytes, l.uncompared+s.Uncompared
	l.refused, l.behind = l.refused+s.Refused.Changes, max(l.behind, s.Behind(now))
	if s.Problem != "" {
		l.blocked++
	}
	return l
}

// Warnings describes the targets that are blocked or lack changes.
func (w *Monitor) Warnings() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.warnings
}

var (
	descWaiting    = replicationDesc("waiting_changes", "Changes that are queued for the target.")
	descBehind     = replicationDesc("behind_bytes", "Size of the changes that are queued for the target.")
	descAge        = replicationDesc("behind_seconds", "Age of the oldest change that is queued for the target.")
	descUncompared = replicationDesc("uncompared_bytes", "Upper bound of the data that a comparison or the first copy has yet to check.")
	descRefused    = replicationDesc("refused_changes", "Changes that could not be copied to the target.")
	descBlocked    = replicationDesc("blocked_buckets", "Buckets for which replication to the target is blocked.")
)

func replicationDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_replication_"+name, help, []string{"target"}, nil)
}

// Describe implements prometheus.Collector.
func (*Monitor) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descWaiting, descBehind, descAge, descUncompared, descRefused, descBlocked} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (w *Monitor) Collect(to chan<- prometheus.Metric) {
	w.mu.Lock()
	lags := w.lags
	w.mu.Unlock()
	for name, l := range lags {
		for d, value := range map[*prometheus.Desc]int64{
			descWaiting: l.waiting, descBehind: l.bytes, descAge: int64(l.behind.Seconds()),
			descUncompared: l.uncompared, descRefused: l.refused, descBlocked: l.blocked,
		} {
			to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), name)
		}
	}
}
