package migrate

import (
	"context"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
)

// excludeStaleCopies sets staleUntil for the source's null version, which a write replaces in place.
// In a listing, the copy of an earlier write can look the same except for its time.
func (m *migration) excludeStaleCopies(ctx context.Context, old, have history) error {
	at := slices.IndexFunc(old.versions, func(v version) bool { return v.ID == "" || v.ID == record.NullVersion })
	if at < 0 || old.versions[at].Marker {
		return nil
	}

	v := &old.versions[at]
	for _, w := range slices.Backward(have.versions) {
		// Stores list times with different precision, so only whole seconds count.
		if !v.copiedAs(w) || !certainlyAfter(v.Modified.Truncate(time.Second), w.Modified, m.skew) {
			continue
		}

		stale, err := retry(ctx, func() (bool, error) { return m.differ(ctx, old.key, *v, w) })
		if err != nil {
			return err
		}
		if stale {
			v.staleUntil = w.Modified
		}
	}
	return nil
}

// differ compares the ETags, headers and metadata of a source version and a target version. A later
// time alone proves no change: the source may hold the copy, and the target the original with its tags.
func (m *migration) differ(ctx context.Context, key string, v, w version) (bool, error) {
	if v.ETag != w.ETag {
		return true, nil
	}

	source, err := m.from.Head(ctx, key, v.ID)
	if err != nil || source == nil {
		return false, err
	}
	target, err := m.to.Head(ctx, key, w.ID)
	if err != nil {
		return false, err
	}
	return target == nil || !maps.EqualFunc(source.Described(), target.Described(), slices.Equal), nil
}
