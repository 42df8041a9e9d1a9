package gateway

import (
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/object"
)

// withClockGuard makes the object store date, retain and collect by the guarded clock. While the
// clock has lost the date, buckets in which a version's date decides its deletion refuse writes.
func (g *Gateway) withClockGuard(c objects.Config) objects.Config {
	clock, mayWrite := g.deps.Clock, c.MayWrite
	if clock == nil {
		return c
	}

	c.Now, c.Confirm, c.Confirmed = clock.Now, clock.Confirm, clock.Confirmed
	c.MayWrite = func(id object.BucketID) error {
		if b := g.deps.View().Bucket(id); b != nil && deletesByDate(b) {
			if err := clock.CheckNotBehind(); err != nil {
				return err
			}
		}
		return mayWrite(id)
	}
	return c
}

func deletesByDate(b *catalog.Bucket) bool { return b.ObjectLock != nil || expiry.Objects(b.Lifecycle) }

// dataTime returns the time with which stored data is dated.
func (g *Gateway) dataTime() time.Time {
	if g.deps.Clock == nil {
		return g.deps.Now()
	}
	return g.deps.Clock.Now()
}

// clockRefusals returns a health warning while the clock guard makes some bucket refuse uploads.
func (g *Gateway) clockRefusals() []string {
	if g.deps.Clock == nil {
		return nil
	}

	behind := g.deps.Clock.CheckNotBehind()
	_, doubt := g.deps.Clock.Certain()
	if behind == nil && doubt == nil {
		return nil
	}

	view := g.deps.View()
	for _, id := range view.BucketIDs() {
		if b := view.Bucket(id); behind != nil && b != nil && deletesByDate(b) {
			return []string{"buckets with lifecycle rules or Object Lock refuse uploads, because the clock is far behind"}
		}
		if _, err := g.retention(id, time.Time{}); err != nil {
			return []string{"buckets with a default compliance lock refuse uploads, because today's date is in doubt"}
		}
	}
	return nil
}
