package setting

import "hangar.example/hangar.git/shared/domain/fault"

// LeadingSlash defines which object MinIO's clients address with a key such as "/a". It is empty until
// the first write to such a key.
type LeadingSlash string

// The values of LeadingSlash.
const (
	// SlashDrop is MinIO's behaviour: "/a" means "a".
	SlashDrop LeadingSlash = "drop"
	// SlashKeep is AWS's behaviour: "/a" and "a" are different objects.
	SlashKeep LeadingSlash = "keep"
	// SlashFallback is like SlashKeep, but a read of a missing "/a" returns "a". It serves buckets that
	// may have been written in both ways.
	SlashFallback LeadingSlash = "fallback"
)

var leadingSlash = &definition[LeadingSlash, struct{}]{
	about: About{Name: "leadingSlash"},
	field: func(s *Settings) *LeadingSlash { return &s.LeadingSlash },
	valid: func(v LeadingSlash) error {
		if v != SlashDrop && v != SlashKeep && v != SlashFallback {
			return fault.New(fault.Invalid, "leadingSlash must be %s, %s or %s", SlashDrop, SlashKeep, SlashFallback)
		}
		return nil
	},
}
