package adminv2

import (
	"time"

	"hangar.example/hangar.git/internal/ledger"
)

// Rewind is the body of RewindBucket.
type Rewind struct {
	BucketID BucketID  `json:"bucketId"`
	To       time.Time `json:"to,omitzero" jsonschema:"required unless resume or undo is present"`
	Prefix   string    `json:"prefix,omitempty"`
	DryRun   bool      `json:"dryRun,omitempty" jsonschema:"report the outcomes without writing"`
	Started  time.Time `json:"started,omitzero" jsonschema:"the field started of the first response; objects written after it are kept"`
	After    string    `json:"after,omitempty" jsonschema:"the field next of the previous response"`
	Resume   string    `json:"resume,omitempty" jsonschema:"the id of a rewind to continue, in place of to, prefix and started"`
	Undo     string    `json:"undo,omitempty" jsonschema:"the id of a rewind to take back, in place of to and prefix"`
	Quick    bool      `json:"quick,omitempty" jsonschema:"check only for known losses, and do not read the versions that are brought back"`
}

// RewindJob is an element of the response of ListRewinds.
type RewindJob struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	To      time.Time `json:"to"`
	Prefix  string    `json:"prefix,omitempty"`
	Undoes  string    `json:"undoes,omitempty" jsonschema:"the id of the rewind that this one takes back"`
	State   string    `json:"state" jsonschema:"unfinished (running or interrupted), partial (some objects were kept or failed), or complete"`
	Changed int64     `json:"changed" jsonschema:"the number of changed objects, without those of an interrupted page"`
}

// CloneInfo describes a bucket that is a clone.
type CloneInfo struct {
	Source        string    `json:"source" jsonschema:"the name or id of the source"`
	At            time.Time `json:"at,omitzero" jsonschema:"the requested time of an unfinished clone"`
	Unfinished    bool      `json:"unfinished,omitempty"`
	SourceDenials bool      `json:"sourceDenials,omitempty" jsonschema:"reads that the source denies are denied in the clone too"`

	LimitsOlderKeys bool `json:"limitsOlderKeys,omitempty" jsonschema:"the clone was made at feature level 19: an older key that cannot read the source needs a permission or a bucket policy"`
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

	Job           string   `json:"job,omitempty" jsonschema:"the id of the rewind"`
	Undoes        string   `json:"undoes,omitempty" jsonschema:"the id of the rewind that this one takes back"`
	NoMatch       bool     `json:"noMatch,omitempty" jsonschema:"no object or delete marker has the prefix"`
	AddedVersions int64    `json:"addedVersions,omitempty" jsonschema:"the versions and delete markers that a rewind adds to the quota usage"`
	AddedBytes    int64    `json:"addedBytes,omitempty" jsonschema:"the size of those versions"`
	RecentWrites  int64    `json:"recentWrites,omitempty" jsonschema:"the objects that clients have changed in the last minute"`
	LaterInSecond int64    `json:"laterInSecond,omitempty" jsonschema:"in a dry run for a whole second: the objects that changed later in that second; a time that ends in .999 includes those changes"`
	ActiveKeys    []string `json:"activeKeys,omitempty" jsonschema:"on the last page of a dry run: the keys that may write to the bucket and were used in the last minute"`
	SourceDenials bool     `json:"sourceDenials,omitempty" jsonschema:"when a clone is finished: reads that the source denies are denied in the clone too"`

	Readers []PrincipalAccess `json:"readers,omitzero" jsonschema:"when a clone is finished: everyone who can read or list it"`
}
