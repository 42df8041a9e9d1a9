package setting

import "hangar.example/hangar.git/shared/domain/fault"

// The two quota settings, which gateways enforce. A nil quota means no limit.
var (
	maxBytes = &definition[*int64, struct{}]{
		about: About{Name: "maxBytes"},
		field: func(s *Settings) **int64 { return &s.MaxBytes },
		valid: validQuota,
	}
	maxObjects = &definition[*int64, struct{}]{
		about: About{Name: "maxObjects"},
		field: func(s *Settings) **int64 { return &s.MaxObjects },
		valid: validQuota,
	}
)

func validQuota(n *int64) error {
	if *n < 0 {
		return fault.New(fault.Invalid, "a quota must not be negative")
	}
	return nil
}
