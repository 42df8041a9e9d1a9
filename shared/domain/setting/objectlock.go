package setting

import (
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// ObjectLock is a bucket's Object Lock configuration. Once set, the configuration cannot be
// removed.
type ObjectLock struct {
	// Default is the retention of new versions that specify none. The field may be nil.
	Default *Retention `json:"default,omitempty"`
}

// Retention is the default period for which a new version cannot be deleted. Exactly one of Days
// and Years is set.
type Retention struct {
	Mode  LockMode `json:"mode" xml:"Mode"`
	Days  *int32   `json:"days,omitempty" xml:"Days"`
	Years *int32   `json:"years,omitempty" xml:"Years"`
}

// LockMode is a retention mode.
type LockMode string

// The retention modes.
const (
	// Governance retention can be bypassed by a request that asks for the bypass and has permission
	// for it.
	Governance LockMode = "GOVERNANCE"
	// Compliance retention cannot be shortened or bypassed.
	Compliance LockMode = "COMPLIANCE"
)

// maxRetentionYears is the longest default retention.
const maxRetentionYears = 100

// From returns the retain-until date of a version that was written at t.
func (r *Retention) From(t time.Time) time.Time {
	if r.Years != nil {
		return t.AddDate(int(*r.Years), 0, 0)
	}
	return t.AddDate(0, 0, int(*r.Days))
}

func (r *Retention) validate() error {
	if r.Mode != Governance && r.Mode != Compliance {
		return malformed("the retention mode must be %s or %s", Governance, Compliance)
	}

	n, most := r.Days, int32(maxRetentionYears*365)
	if n == nil {
		n, most = r.Years, maxRetentionYears
	}

	switch {
	case n == nil || r.Days != nil && r.Years != nil:
		return malformed("a retention requires either days or years")
	case *n < 1:
		return fault.Wrap(fault.Invalid, ErrArgument, "Default retention period must be a positive integer value.")
	case *n > most:
		return fault.Wrap(fault.Invalid, ErrArgument, "Default retention period too large")
	}
	return nil
}

type lockDocument struct {
	Enabled string    `xml:"ObjectLockEnabled"`
	Rule    *lockRule `xml:"Rule"`
}

type lockRule struct {
	Default *defaultRetention `xml:"DefaultRetention"`
}

type defaultRetention struct {
	Retention
	EventHold *EventHoldDuration `xml:"DefaultEventHold"`
}

// EventHoldDuration is an XML element of S3's event holds. The element is parsed only so that event
// holds can be rejected with ErrEventHold.
type EventHoldDuration struct {
	Days  *int32 `xml:"Days"`
	Years *int32 `xml:"Years"`
}

// ErrEventHold is the error for Object Lock's event holds, which Hangar does not implement.
var ErrEventHold = fault.New(fault.NotImplemented, "Event holds are not implemented: use a retention date or a legal hold.")

var objectLock = &definition[*ObjectLock, lockDocument]{
	about: About{Name: "objectLock", S3: S3{
		Query: "object-lock", Root: "ObjectLockConfiguration", Get: "GetObjectLockConfiguration", Put: "PutObjectLockConfiguration", Status: 200,
	}},
	field: func(s *Settings) **ObjectLock { return &s.ObjectLock },
	valid: func(l *ObjectLock) error {
		if l.Default == nil {
			return nil
		}
		return l.Default.validate()
	},
	checkState: func(l *ObjectLock, s *Settings) error {
		switch {
		case l == nil && s.ObjectLock != nil:
			return fault.Wrap(fault.Invalid, ErrState, "Object Lock cannot be disabled on a bucket.")
		case l != nil && s.Versioning != Enabled:
			return fault.Wrap(fault.Invalid, ErrState, "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration")
		}
		return nil
	},
	read: func(d *lockDocument) (*ObjectLock, error) {
		if d.Enabled != string(Enabled) || d.Rule != nil && d.Rule.Default == nil {
			return nil, malformed("a rule requires a DefaultRetention, and ObjectLockEnabled must be %s", Enabled)
		}
		if d.Rule == nil {
			return &ObjectLock{}, nil
		}
		if d.Rule.Default.EventHold != nil {
			return nil, ErrEventHold
		}
		return &ObjectLock{Default: &d.Rule.Default.Retention}, nil
	},
	write: func(l *ObjectLock) *lockDocument {
		d := &lockDocument{Enabled: string(Enabled)}
		if l.Default != nil {
			d.Rule = &lockRule{&defaultRetention{Retention: *l.Default}}
		}
		return d
	},
}
