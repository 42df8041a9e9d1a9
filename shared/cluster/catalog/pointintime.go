package catalog

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Cloning identifies an unfinished clone, so that only the same command can resume it.
type Cloning struct {
	Source object.BucketID `json:"source"`
	// At is the requested time, or zero for the state at the time Started.
	At      time.Time `json:"at,omitzero"`
	Started time.Time `json:"started"`
}

// HistoryStart returns the time since which the bucket's settings have kept every version of the
// objects under a prefix.
func (b *Bucket) HistoryStart(prefix string, now time.Time) time.Time {
	if b.Versioning != setting.Enabled {
		return now
	}
	start := laterOf(b.Created, b.HistoryFrom)
	for i := range b.Lifecycle {
		if r := &b.Lifecycle[i]; strings.HasPrefix(prefix, r.Prefix) || strings.HasPrefix(r.Prefix, prefix) {
			start = laterOf(start, expiredUntil(r, now))
		}
	}
	return start
}

// ApplySettings is Settings.Apply, and also advances HistoryFrom: enabling versioning or removing a
// lifecycle rule does not bring discarded versions back.
func (b *Bucket) ApplySettings(now time.Time, changes ...setting.Change) error {
	before := b.Settings
	if err := b.Apply(changes...); err != nil || b.Versioning != setting.Enabled {
		return err
	}
	if before.Versioning != setting.Enabled {
		b.HistoryFrom = now.UTC()
	}
	for _, old := range before.Lifecycle {
		if !slices.ContainsFunc(b.Lifecycle, func(r setting.LifecycleRule) bool { return r.ID == old.ID && reflect.DeepEqual(r, old) }) {
			b.HistoryFrom = laterOf(b.HistoryFrom, expiredUntil(&old, now))
		}
	}
	return nil
}

// expiredUntil returns the time before which a version must have become noncurrent for the rule to
// have expired it. It is the inverse of expiry.Noncurrent.
func expiredUntil(r *setting.LifecycleRule, now time.Time) time.Time {
	if !r.Enabled || r.NoncurrentDays == 0 {
		return time.Time{}
	}
	return now.UTC().Truncate(24*time.Hour).AddDate(0, 0, -int(r.NoncurrentDays))
}

func laterOf(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
