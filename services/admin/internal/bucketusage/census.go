package bucketusage

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

const (
	// maxAge is how long a count stays valid without requests. Lifecycle rules still change sizes.
	maxAge = 15 * time.Minute
	// restFactor is the pause after a count, as a multiple of the time that it took.
	restFactor = 20
	// concurrency is the number of buckets that are counted at once.
	concurrency = 8
)

// size is the usage that a bucket's quotas count: all versions, and the parts of multipart uploads.
type size struct {
	bucket         *catalog.Bucket
	objects, bytes int64
}

// census caches the sizes of some buckets, so that an idle cluster is rarely asked for them.
type census struct {
	// mu is held during a count, and guards the other fields.
	mu iolock.Mutex
	// view and requests are the control state and the gateways' total of requests at the last count.
	view             *control.View
	requests         int64
	counted, resting time.Time
	sizes            []size
	err              error
}

// count returns the sizes of the selected buckets. It counts again if they may have changed.
func (c *census) count(ctx context.Context, o *controlplane.Plane, selected func(*control.View) []*catalog.Bucket) ([]size, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	v, requests, began := o.View(), int64(0), time.Now()
	for _, n := range o.Fleet.Cached() {
		if n.Traffic != nil {
			requests += n.Traffic.Requests
		}
	}
	unchanged := c.err == nil && v == c.view && requests == c.requests && began.Sub(c.counted) < maxAge
	if unchanged || began.Before(c.resting) {
		return c.sizes, c.err
	}

	c.sizes, c.err = countAll(ctx, o, selected(v))
	c.view, c.requests, c.counted = v, requests, began
	c.resting = time.Now().Add(min(restFactor*time.Since(began), maxAge))
	return c.sizes, c.err
}

func countAll(ctx context.Context, o *controlplane.Plane, buckets []*catalog.Bucket) ([]size, error) {
	sizes := make([]size, len(buckets))
	counting, ctx := errgroup.WithContext(ctx)
	counting.SetLimit(concurrency)
	for i, b := range buckets {
		counting.Go(func() error {
			u, err := o.Reports.Usage(ctx, b.ID)
			sizes[i] = size{b, u.Objects.Count + u.Versions.Count, u.Objects.Bytes + u.Versions.Bytes + u.Parts.Bytes}
			return err
		})
	}
	if err := counting.Wait(); err != nil {
		return nil, err
	}
	return sizes, nil
}
