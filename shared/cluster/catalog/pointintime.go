package catalog

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Cloning identifies an unfinished clone, so that only the same command can resume it.
type Cloning struct {
	Source object.BucketID `json:"source"`
	// At is the requested time, or zero for the state at the time Started.
	At      time.Time `json:"at,omitzero"`
	Started time.Time `json:"started"`
}

// CloneSource describes a bucket at the time when it was cloned. A read that is denied in that
// bucket is denied in the clone too.
type CloneSource struct {
	ID object.BucketID `json:"id"`
	// Names are the global aliases, to which the policies of keys may refer.
	Names []string `json:"names,omitempty"`
	// Policy is the bucket policy, of which only the Deny statements count.
	Policy *policy.Document `json:"policy,omitempty"`
	// DenialsOnly is set in clones since release 1.3. See Bucket.LimitsOlderKeys.
	DenialsOnly bool `json:"denialsOnly,omitempty"`
	// DenyScope is the scope that was recorded for Policy, if any.
	DenyScope policy.DenyScope `json:"denyScope,omitempty"`
}

// LimitsOlderKeys reports whether b is a clone from feature level 19. A key that is older than such a
// clone can read it through its own policy only if it can also read the source. These clones keep
// that rule, so that an upgrade gives them no new reader.
func (b *Bucket) LimitsOlderKeys() bool { return len(b.Sources) > 0 && !b.Sources[0].DenialsOnly }

// maxHistoryPrefixes bounds Bucket.PrefixHistoryFrom.
const maxHistoryPrefixes = 32

// HistoryStart returns the time since which the bucket's settings have kept every version of the
// objects under a prefix.
func (b *Bucket) HistoryStart(prefix string, now time.Time) time.Time {
	if b.Versioning != setting.Enabled {
		return now
	}
	overlaps := func(other string) bool { return strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix) }

	start := laterOf(b.Created, b.HistoryFrom)
	for other, from := range b.PrefixHistoryFrom {
		if overlaps(other) {
			start = laterOf(start, from)
		}
	}
	for i := range b.Lifecycle {
		if r := &b.Lifecycle[i]; overlaps(r.Prefix) {
			start = laterOf(start, expiredUntil(r, b.ProtectedHistory, now))
		}
	}
	return start
}

// ApplySettings is Settings.Apply, and also advances the start of the history: enabling versioning,
// removing a lifecycle rule or protecting the history does not bring discarded versions back.
func (b *Bucket) ApplySettings(now time.Time, changes ...setting.Change) error {
	before := b.Settings
	if err := b.Apply(changes...); err != nil || b.Versioning != setting.Enabled {
		return err
	}
	if before.Versioning != setting.Enabled {
		b.HistoryFrom = now.UTC()
	}

	sameProtection := reflect.DeepEqual(before.ProtectedHistory, b.ProtectedHistory)
	for _, old := range before.Lifecycle {
		kept := slices.ContainsFunc(b.Lifecycle, func(r setting.LifecycleRule) bool { return r.ID == old.ID && reflect.DeepEqual(r, old) })
		if !kept || !sameProtection {
			b.advanceHistory(old.Prefix, expiredUntil(&old, before.ProtectedHistory, now))
		}
	}
	return nil
}

func (b *Bucket) advanceHistory(prefix string, to time.Time) {
	if prefix == "" {
		b.HistoryFrom = laterOf(b.HistoryFrom, to)
	}
	if !to.After(laterOf(b.HistoryFrom, b.PrefixHistoryFrom[prefix])) {
		return
	}
	if len(b.PrefixHistoryFrom) >= maxHistoryPrefixes {
		b.mergeHistoryPrefixes()
	}

	all := map[string]time.Time{} // a copy of the bucket may share the old map
	maps.Copy(all, b.PrefixHistoryFrom)
	all[prefix] = to
	b.PrefixHistoryFrom = all
}

// mergeHistoryPrefixes moves PrefixHistoryFrom into HistoryFrom, which is less precise.
func (b *Bucket) mergeHistoryPrefixes() {
	for _, from := range b.PrefixHistoryFrom {
		b.HistoryFrom = laterOf(b.HistoryFrom, from)
	}
	b.PrefixHistoryFrom = nil
}

// expiredUntil returns the time before which a version must have become noncurrent for the rule to
// have expired it. It is the inverse of expiry.Noncurrent.
func expiredUntil(r *setting.LifecycleRule, protection *setting.ProtectedHistory, now time.Time) time.Time {
	if !r.Enabled || r.NoncurrentDays == 0 {
		return time.Time{}
	}

	until := now.UTC().Truncate(24*time.Hour).AddDate(0, 0, -int(r.NoncurrentDays))
	if protection.Covers(until, now) {
		return protection.Start(now)
	}
	return until
}

func laterOf(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
