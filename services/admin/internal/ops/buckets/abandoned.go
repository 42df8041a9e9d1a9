package buckets

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

// UploadExpiry aborts abandoned multipart uploads that no lifecycle rule covers. The zero value keeps
// them.
type UploadExpiry struct {
	// After is the time since the last part.
	After time.Duration
	// Since is when the expiry was turned on. Earlier uploads were begun without it, and are kept.
	Since time.Time
}

// A bucket is reported if uploads that have had no part for idleDays hold reportedBytes.
const idleDays, reportedBytes = 7, 1 << 30

// upload identifies an unfinished multipart upload in a bucket.
type upload struct {
	key     string
	id      object.VersionID
	started time.Time
}

// judgeUpload reports whether an upload is due to be aborted. For an abandoned upload that stays, it
// returns the size.
func (o *Ops) judgeUpload(ctx context.Context, b *catalog.Bucket, u upload, now time.Time) (due bool, idleBytes int64, err error) {
	if rule := expiry.Upload(b.Lifecycle, u.key, u.started); !rule.At.IsZero() {
		return rule.Passed(now), 0, nil
	}

	expires := o.UploadExpiry.After > 0 && !u.started.Before(o.UploadExpiry.Since)
	idleSince := now.AddDate(0, 0, -idleDays)
	if expires {
		idleSince = now.Add(-o.UploadExpiry.After)
	}
	if u.started.After(idleSince) {
		return false, 0, nil
	}

	const pageRows = 1000
	for _, part := range (versions.Uploads{Rows: o.Rows}).Parts(ctx, b.ID, u.key, u.id, 0, pageRows, &err) {
		if part.Modified.After(idleSince) {
			return false, 0, nil
		}
		idleBytes += part.Manifest.Size
	}
	if err != nil || expires {
		return err == nil, 0, err
	}
	return false, idleBytes, nil
}

// abandonedUploads holds the buckets in which the last lifecycle run found large abandoned uploads.
type abandonedUploads struct {
	mu    sync.Mutex
	bytes map[object.BucketID]int64 // guarded by mu
}

func (a *abandonedUploads) set(id object.BucketID, bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if bytes < reportedBytes {
		delete(a.bytes, id)
		return
	}
	if a.bytes == nil {
		a.bytes = map[object.BucketID]int64{}
	}
	a.bytes[id] = bytes
}

func (a *abandonedUploads) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bytes = nil
}

// AbandonedUploads returns a warning for each of the ten buckets with the largest abandoned uploads.
func (o *Ops) AbandonedUploads() (warnings []string) {
	o.abandoned.mu.Lock()
	defer o.abandoned.mu.Unlock()

	const maxWarnings = 10
	v := o.View()
	sizes := o.abandoned.bytes
	largestFirst := func(a, b object.BucketID) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), slices.Compare(a[:], b[:]))
	}
	for _, id := range slices.SortedFunc(maps.Keys(sizes), largestFirst) {
		if v.Bucket(id) != nil && len(warnings) < maxWarnings {
			name := cmp.Or(append(v.GlobalAliases(id), id.String())...)
			warnings = append(warnings, fmt.Sprintf("bucket %s has %.1f GiB in unfinished multipart uploads that have been idle for %d days", name, float64(sizes[id])/(1<<30), idleDays))
		}
	}
	return warnings
}
