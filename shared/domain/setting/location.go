package setting

import "hangar.example/hangar.git/shared/domain/fault"

// Location is the LocationConstraint with which the bucket was created, or empty for the cluster's
// region. The location is only reported back to clients, and does not affect where data is stored.
type Location string

// maxLocation is the maximum length of a region's name.
const maxLocation = 64

// location defines the setting for a bucket's region, which is set when the bucket is created. S3
// has no operation that changes the region.
var location = &definition[Location, struct{}]{
	about: About{Name: "location"},
	field: func(s *Settings) *Location { return &s.Location },
	valid: func(l Location) error {
		if len(l) > maxLocation {
			return fault.New(fault.Invalid, "the name of a region has at most %d characters", maxLocation)
		}
		return nil
	},
}
