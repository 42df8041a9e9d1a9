package gateway

import (
	"hangar.example/hangar.git/services/gateway/internal/objects"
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
		if b := g.deps.View().Bucket(id); b != nil && (b.ObjectLock != nil || expiry.Objects(b.Lifecycle)) {
			if err := clock.CheckNotBehind(); err != nil {
				return err
			}
		}
		return mayWrite(id)
	}
	return c
}
