package expirer

import (
	"math"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// rules evaluates the lifecycle rules of a bucket at one time.
type rules struct {
	*catalog.Bucket
	now time.Time
}

// latestExpired reports whether the latest version of an object has expired, given the number of its
// other versions.
func (r rules) latestExpired(key string, h *record.ObjectHead, others int64) bool {
	v := describe(r.Bucket, key, h)
	if h.Marker {
		return others == 0 && expiry.Marker(r.Lifecycle, v).Passed(r.now)
	}
	return expiry.Current(r.Lifecycle, v).Passed(r.now)
}

// historyBounds summarizes the rules for the noncurrent versions of a key.
type historyBounds struct {
	// A version that was replaced after cutoff has not expired.
	cutoff time.Time
	// minKept and maxKept bound the number of noncurrent versions that the rules always keep.
	minKept, maxKept int
}

func (r rules) historyBounds(key string) historyBounds {
	b := historyBounds{minKept: math.MaxInt}
	for i := range r.Lifecycle {
		rule := &r.Lifecycle[i]
		if !rule.Enabled || rule.NoncurrentDays <= 0 || !strings.HasPrefix(key, rule.Prefix) {
			continue
		}

		if cutoff := r.now.UTC().AddDate(0, 0, -int(rule.NoncurrentDays)); cutoff.After(b.cutoff) {
			b.cutoff = cutoff
		}
		b.minKept = min(b.minKept, int(rule.KeepNoncurrent))
		b.maxKept = max(b.maxKept, int(rule.KeepNoncurrent))
	}

	if r.ProtectedHistory.Covers(b.cutoff, r.now) {
		b.cutoff = r.ProtectedHistory.Start(r.now)
	}
	return b
}

// batch is the result of evaluating the rules for consecutive versions of an object.
type batch struct {
	expired []record.VersionName
	locked  int64
	// next is the sort key of the oldest version that stays, at which the next batch starts.
	next record.VersionName
	more bool
}

// evaluate judges up to size versions that follow the first version at or after the sort key from.
// That first version only dates its predecessor, so the latest version is never judged.
func (r rules) evaluate(c *versions.Change, key string, from record.VersionName, size int) (batch, error) {
	all, err := c.ListFrom(from, 1+size)
	if err != nil || len(all) < 2 {
		return batch{}, err
	}

	// The number of newer versions matters only up to the most that a rule keeps.
	newest, err := c.ListFrom(c.Latest().Place(), r.historyBounds(key).maxKept)
	if err != nil {
		return batch{}, err
	}
	newer := slices.IndexFunc(newest, func(h record.ObjectHead) bool { return h.Place() == all[0].Place() })
	if newer < 0 {
		newer = len(newest)
	}

	b := batch{next: all[0].Place(), more: len(all) > size}
	for i := range all[1:] {
		h := &all[i+1]
		since := noncurrentSince(h, appearedAt(&all[i]))
		switch {
		case !expiry.Noncurrent(r.Lifecycle, describe(r.Bucket, key, h), since, newer+i).Passed(r.now):
			b.next = h.Place()
		case r.ProtectedHistory.Covers(since, r.now):
			b.next = h.Place()
		case versions.Locked(h, r.now):
			b.next = h.Place()
			b.locked++
		default:
			b.expired = append(b.expired, h.Name())
		}
	}
	return b, nil
}

// describe converts a version into the input of lifecycle rules. Encrypted tags are included only
// if a rule filters on them.
func describe(b *catalog.Bucket, key string, h *record.ObjectHead) *expiry.Version {
	v := &expiry.Version{Key: key, Size: h.Size, Modified: h.Modified}
	for _, t := range h.Tags.List() {
		if t.Key != "" {
			v.Tags = append(v.Tags, setting.Tag(t))
		} else if opened, ok := b.RuleTagOf(t.Value); ok {
			v.Tags = append(v.Tags, opened)
		}
	}
	return v
}

// noncurrentSince returns when version h became noncurrent in this store, given the time at which
// the next newer version was created. A version that arrived after the creation of its successor
// counts as noncurrent from its arrival.
func noncurrentSince(h *record.ObjectHead, replaced time.Time) time.Time {
	if arrived := time.UnixMicro(int64(h.Arrived)); arrived.After(replaced) {
		return arrived
	}
	return replaced
}

// appearedAt returns when a version appeared in this store. The modification time is not enough:
// replicated, imported and restored versions carry the times of their originals, which the sender
// can choose freely.
func appearedAt(h *record.ObjectHead) time.Time {
	if t := time.UnixMicro(int64(max(h.Serial, h.Arrived))); t.After(h.Modified) {
		return t
	}
	return h.Modified
}
