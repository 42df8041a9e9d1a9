// Package bucketusage exports the size and the quotas of each bucket as metrics, and warns before a
// quota is reached.
package bucketusage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// warnPercent is the share of a quota from which a bucket causes a warning.
	warnPercent = 90
	// maxWarnings bounds the buckets that the warnings name.
	maxWarnings = 10
	// pollInterval is how often Run checks whether the buckets with a quota need a new count.
	pollInterval = 15 * time.Second
)

// Monitor watches the sizes of buckets. It is safe for concurrent use.
type Monitor struct {
	Ops *controlplane.Plane

	// limited counts the buckets with a quota, and shown counts the buckets of the metrics.
	limited, shown census
	warnings       atomic.Pointer[[]string]
}

func hasQuota(b *catalog.Bucket) bool { return b.MaxBytes != nil || b.MaxObjects != nil }

func withQuota(v *control.View) []*catalog.Bucket {
	return slices.DeleteFunc(slices.Clone(v.Buckets()), func(b *catalog.Bucket) bool { return !hasQuota(b) })
}

// Run keeps the warnings current until ctx ends. Without quotas it sends no requests.
func (m *Monitor) Run(ctx context.Context) error {
	return m.Ops.Jobs.Repeat(ctx, "quotas", work.Schedule{Period: pollInterval, Prompt: true}, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		sizes, err := m.limited.count(ctx, m.Ops, withQuota)
		if err == nil {
			m.warnings.Store(new(warningsOf(m.Ops.View(), sizes)))
		}
		return err
	})
}

// Warnings names the buckets that have nearly reached a quota.
func (m *Monitor) Warnings() []string {
	if w := m.warnings.Load(); w != nil {
		return *w
	}
	return nil
}

func warningsOf(v *control.View, sizes []size) (all []string) {
	check := func(s size, used int64, quota *int64, unit string) {
		if quota == nil || *quota == 0 { // a quota of 0 refuses writes on purpose
			return
		}
		if percent := 100 * float64(used) / float64(*quota); percent >= warnPercent {
			all = append(all, fmt.Sprintf("bucket %s has used %d %% of its quota of %d %s", v.BucketLabel(s.bucket.ID), int64(percent), *quota, unit))
		}
	}
	for _, s := range sizes {
		check(s, s.bytes, s.bucket.MaxBytes, "bytes")
		check(s, s.objects, s.bucket.MaxObjects, "objects")
	}

	slices.Sort(all)
	if len(all) > maxWarnings {
		all = append(all[:maxWarnings], fmt.Sprintf("%d more quotas are nearly reached", len(all)-maxWarnings))
	}
	return all
}

// shownBuckets selects the buckets of the metrics: first those with a quota, then the oldest.
func shownBuckets(v *control.View) []*catalog.Bucket {
	rank := func(b *catalog.Bucket) int {
		if hasQuota(b) {
			return 0
		}
		return 1
	}
	all := slices.SortedFunc(slices.Values(v.Buckets()), func(a, b *catalog.Bucket) int {
		return cmp.Or(rank(a)-rank(b), a.Created.Compare(b.Created), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return all[:min(len(all), maxBuckets)]
}
