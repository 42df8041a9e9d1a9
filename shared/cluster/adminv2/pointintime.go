package adminv2

import (
	"time"

	"hangar.example/hangar.git/internal/ledger"
)

// Rewind is the body of RewindBucket.
type Rewind struct {
	BucketID BucketID  `json:"bucketId"`
	To       time.Time `json:"to"`
	Prefix   string    `json:"prefix,omitempty"`
	DryRun   bool      `json:"dryRun,omitempty" jsonschema:"report the outcomes without writing"`
	Started  time.Time `json:"started,omitzero" jsonschema:"the field started of the first response; objects written after it are kept"`
	After    string    `json:"after,omitempty" jsonschema:"the field next of the previous response"`
}

// Clone is the body of CloneBucket.
type Clone struct {
	BucketID BucketID  `json:"bucketId"`
	Name     string    `json:"name" jsonschema:"global alias of the clone, which the first request creates"`
	At       time.Time `json:"at,omitzero" jsonschema:"absent for the current state"`
	After    string    `json:"after,omitempty" jsonschema:"the field next of the previous response"`
	Finish   bool      `json:"finish,omitempty" jsonschema:"copy nothing, and mark the clone as finished, after which it cannot be resumed"`
}

// PointInTimePage is the response of RewindBucket and CloneBucket for up to 1,000 objects.
type PointInTimePage struct {
	Outcomes ledger.Report `json:"outcomes,omitempty"`
	Next     string        `json:"next,omitempty" jsonschema:"absent after the last page"`
	Started  time.Time     `json:"started"`
	// IncompleteBefore is set if the requested time is earlier.
	IncompleteBefore time.Time `json:"incompleteBefore,omitzero" jsonschema:"present if the requested time is before the start of the bucket's complete history"`
}
