package setting

import (
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// ProtectedHistory reserves the permanent deletion of versions for the bucket's owners, and keeps
// lifecycle rules from expiring versions within a window. S3 has no such setting.
type ProtectedHistory struct {
	// Days is how long a version is protected after it became noncurrent, or 0 for forever.
	Days int32 `json:"days,omitempty"`
}

// Covers reports whether a version that became noncurrent at the given time is still protected. p
// may be nil.
func (p *ProtectedHistory) Covers(noncurrent, now time.Time) bool {
	return p != nil && !noncurrent.Before(p.Start(now))
}

// Start returns the start of the window, which is the zero time for an endless history.
func (p *ProtectedHistory) Start(now time.Time) time.Time {
	if p.Days == 0 {
		return time.Time{}
	}
	return now.UTC().AddDate(0, 0, -int(p.Days))
}

// AllowsRetention reports whether a key that is not an owner may lock a version until the given
// time. An endless history allows no such locks, because nothing would bound them. p may be nil.
func (p *ProtectedHistory) AllowsRetention(until, now time.Time) bool {
	const clockSkew = 15 * time.Minute // the client computes the date
	return p == nil || !until.After(now.UTC().AddDate(0, 0, int(p.Days)).Add(clockSkew))
}

var protectedHistory = &definition[*ProtectedHistory, struct{}]{
	about: About{Name: "protectedHistory"},
	field: func(s *Settings) **ProtectedHistory { return &s.ProtectedHistory },
	valid: func(p *ProtectedHistory) error {
		if p.Days < 0 || p.Days > maxRetentionYears*365 {
			return fault.New(fault.Invalid, "a protected history lasts from 1 day to %d years, or forever", maxRetentionYears)
		}
		return nil
	},
	checkState: func(p *ProtectedHistory, s *Settings) error {
		if p != nil && s.Versioning != Enabled {
			return fault.Wrap(fault.Invalid, ErrState, "A protected history needs versioning: enable it too.")
		}
		return nil
	},
}
