package pointintime

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// RecordRemovals stores the erasures of a committed change, which began at the given time.
func (r Records) RecordRemovals(ctx context.Context, key string, c *versions.Change, began time.Time) error {
	gap, erased, err := c.Erased()
	if erased {
		err = r.AddErasure(ctx, key, Erasure{Gap: gap})
	}
	if err != nil {
		return err
	}

	for merged, parts := range c.Merges() {
		if err := r.AddErasure(ctx, key, Erasure{Gap: merged, Parts: parts}); err != nil {
			return err
		}
	}

	for _, removed := range c.Removed() {
		if !removed.Marker {
			continue
		}
		before, err := record.DecodeObject(c.Row.Value)
		if err != nil {
			return err
		}

		if period, ok := periodAsLatest(&before, &removed, began); ok {
			if err := r.AddErasure(ctx, key, Erasure{Gap: period, Marker: true}); err != nil {
				return err
			}
		}
	}
	return nil
}

// periodAsLatest returns the period in which a delete marker was certainly the latest version of an
// object: until the first newer version, even if that was deleted since. The result is false for a
// marker that has moved from the object's row to a history page.
func periodAsLatest(o *record.Object, marker *record.ObjectHead, now time.Time) (record.Gap, bool) {
	period := record.Gap{Oldest: marker.HistoryMicros(now), Newest: marker.WrittenMicros(), Deleted: uint64(now.UnixMicro())}
	for _, g := range o.Gaps {
		if g.Newest >= period.Newest && g.Deleted > period.Oldest {
			period.Deleted = min(period.Deleted, g.Oldest)
		}
	}

	for _, h := range append([]record.ObjectHead{o.ObjectHead}, o.Recent...) {
		if h.Name() == marker.Name() {
			return period, period.Oldest < period.Deleted
		}
		period.Deleted = min(period.Deleted, h.HistoryMicros(now))
	}
	return record.Gap{}, false
}
