package setting

// The settings in this file have no effect. Each records that a client switched off a feature that
// Hangar does not have. S3 reports "switched off" differently from "never configured", and tools
// such as Terraform compare the result with their request.

// Acceleration is the status of Transfer Acceleration: AccelerationSuspended or empty.
type Acceleration string

// MFADelete is the status of MFA delete: "Disabled" or empty.
type MFADelete string

// The only values that clients can set for Transfer Acceleration and MFA delete.
const (
	AccelerationSuspended Acceleration = "Suspended"
	mfaDisabled           MFADelete    = "Disabled"
)

var acceleration = &definition[Acceleration, struct{}]{
	about: About{Name: "acceleration"},
	field: func(s *Settings) *Acceleration { return &s.Acceleration },
	valid: only(AccelerationSuspended),
}

var mfaDelete = &definition[MFADelete, struct{}]{
	about: About{Name: "mfaDelete"},
	field: func(s *Settings) *MFADelete { return &s.MFADelete },
	valid: only(mfaDisabled),
}

func only[T ~string](allowed T) func(T) error {
	return func(v T) error {
		if v != allowed {
			return malformed("the only status is %s", allowed)
		}
		return nil
	}
}

// Accompanying returns the changes that an S3 document states in addition to the change that
// Kind.Read returns. The additional changes have no effect.
func Accompanying(document any) []Change {
	if d, ok := document.(*versioningDocument); ok && d.MFADelete != "" {
		return []Change{{Name: mfaDelete.about.Name, Value: []byte(`"` + mfaDisabled + `"`)}}
	}
	return nil
}
