package adminv2

import "hangar.example/hangar.git/internal/ledger"

// Emptying is the request of EmptyBucket.
type Emptying struct {
	BucketID BucketID `json:"bucketId"`
	After    string   `json:"after,omitempty" jsonschema:"the field next of the previous page"`
}

// EmptiedPage is the response of EmptyBucket.
type EmptiedPage struct {
	Outcomes ledger.Report `json:"outcomes,omitempty"`
	Next     string        `json:"next,omitempty" jsonschema:"absent after the last page"`
}
