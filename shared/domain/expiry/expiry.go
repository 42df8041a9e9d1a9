// Package expiry computes when a bucket's lifecycle rules expire objects, versions, delete markers
// and incomplete multipart uploads. The package does no I/O. Metadata nodes and admin processes
// delete data at the computed times, and gateways report the times to clients.
package expiry

import (
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
)

// Version holds the properties of an object version that lifecycle rules test.
type Version struct {
	Key  string
	Size int64
	Tags []setting.Tag
	// Modified is the time at which the version was written.
	Modified time.Time
}

// Due is an expiry time and the id of the lifecycle rule that causes the expiry. The zero value
// means that nothing expires.
type Due struct {
	At   time.Time
	Rule string
}

// Passed reports whether the expiry time has been reached.
func (d Due) Passed(now time.Time) bool { return !d.At.IsZero() && !now.Before(d.At) }

// takeEarlier replaces d with the given expiry time of rule r, if that time is earlier.
func (d *Due) takeEarlier(at time.Time, r *setting.LifecycleRule) {
	if !at.IsZero() && (d.At.IsZero() || at.Before(d.At)) {
		*d = Due{at, r.ID}
	}
}

// midnightAfter adds days to t and rounds up to the next midnight UTC, as S3 does.
func midnightAfter(t time.Time, days int32) time.Time {
	y, m, d := t.UTC().Date()
	return time.Date(y, m, d+int(days)+1, 0, 0, 0, 0, time.UTC)
}

// Current returns when the current version of an object expires.
func Current(rules setting.Lifecycle, v *Version) (due Due) {
	for i := range rules {
		if r := &rules[i]; matches(r, v) {
			due.takeEarlier(expiresAt(r, v.Modified), r)
		}
	}
	return due
}

// expiresAt returns when a rule expires a version with the given modification time, or the zero
// time if the rule never does.
func expiresAt(r *setting.LifecycleRule, modified time.Time) time.Time {
	if r.ExpireAfterDays > 0 {
		return midnightAfter(modified, r.ExpireAfterDays)
	}
	return r.ExpireAt
}

// Marker returns the expiry of a delete marker that is the only version of its object. A marker has
// no tags and no size, so rules that filter by tags or size do not apply.
func Marker(rules setting.Lifecycle, v *Version) (due Due) {
	for i := range rules {
		r := &rules[i]
		if !r.Enabled || !strings.HasPrefix(v.Key, r.Prefix) || len(r.Tags) > 0 || r.LargerThan != nil || r.SmallerThan != nil {
			continue
		}
		if r.ExpireMarkers != nil && *r.ExpireMarkers {
			due.takeEarlier(v.Modified, r)
		}
		due.takeEarlier(expiresAt(r, v.Modified), r)
	}
	return due
}

// Noncurrent returns when a noncurrent version expires. The parameter `since` is the time at which
// the version became noncurrent, and `newer` is the number of newer noncurrent versions.
func Noncurrent(rules setting.Lifecycle, v *Version, since time.Time, newer int) (due Due) {
	for i := range rules {
		if r := &rules[i]; r.NoncurrentDays > 0 && newer >= int(r.KeepNoncurrent) && matches(r, v) {
			due.takeEarlier(midnightAfter(since, r.NoncurrentDays), r)
		}
	}
	return due
}

// Upload returns when an incomplete multipart upload is aborted.
func Upload(rules setting.Lifecycle, key string, started time.Time) (due Due) {
	for i := range rules {
		if r := &rules[i]; r.Enabled && r.AbortUploadsAfterDays > 0 && strings.HasPrefix(key, r.Prefix) {
			due.takeEarlier(midnightAfter(started, r.AbortUploadsAfterDays), r)
		}
	}
	return due
}

// matches reports whether a rule is enabled and its filter matches a version.
func matches(r *setting.LifecycleRule, v *Version) bool {
	if !r.Enabled || !strings.HasPrefix(v.Key, r.Prefix) ||
		r.LargerThan != nil && v.Size <= *r.LargerThan || r.SmallerThan != nil && v.Size >= *r.SmallerThan {
		return false
	}

	for _, want := range r.Tags {
		found := false
		for _, t := range v.Tags {
			found = found || t == want
		}
		if !found {
			return false
		}
	}
	return true
}

// Uploads reports whether an enabled rule aborts multipart uploads.
func Uploads(rules setting.Lifecycle) bool {
	return anyEnabled(rules, func(r *setting.LifecycleRule) bool { return r.AbortUploadsAfterDays > 0 })
}

// Versions reports whether an enabled rule expires noncurrent versions.
func Versions(rules setting.Lifecycle) bool {
	return anyEnabled(rules, func(r *setting.LifecycleRule) bool { return r.NoncurrentDays > 0 })
}

// Objects reports whether an enabled rule expires objects, versions or delete markers.
func Objects(rules setting.Lifecycle) bool {
	return anyEnabled(rules, endsObjects)
}

func endsObjects(r *setting.LifecycleRule) bool {
	return r.NoncurrentDays > 0 || r.ExpireAfterDays > 0 || !r.ExpireAt.IsZero() || r.ExpireMarkers != nil && *r.ExpireMarkers
}

// From returns the first object key, at or after the given key, that matches the prefix of a rule
// that expires objects. The boolean result is false if there is no such key.
func From(rules setting.Lifecycle, key string) (first string, found bool) {
	for i := range rules {
		r := &rules[i]
		switch {
		case !r.Enabled || !endsObjects(r):
		case strings.HasPrefix(key, r.Prefix):
			return key, true
		case r.Prefix > key && (!found || r.Prefix < first):
			first, found = r.Prefix, true
		}
	}
	return first, found
}

func anyEnabled(rules setting.Lifecycle, what func(*setting.LifecycleRule) bool) bool {
	for i := range rules {
		if rules[i].Enabled && what(&rules[i]) {
			return true
		}
	}
	return false
}
