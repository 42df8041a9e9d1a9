package adminv2

import (
	"time"
)

// DeletedObjects is the answer of ListDeletedObjects.
type DeletedObjects struct {
	Objects []DeletedObject `json:"objects"`
	// Next is the after of the next page; absent at the end.
	Next string `json:"next,omitempty"`
}

// DeletedObject is an object of which only old versions are left.
type DeletedObject struct {
	Key      string    `json:"key"`
	Deleted  time.Time `json:"deleted"`
	Versions int64     `json:"versions"`
	Bytes    int64     `json:"bytes"`
}

// Versions is the answer of ListObjectVersions.
type Versions struct {
	Versions []VersionItem `json:"versions"`
	More     bool          `json:"more"`
}

// VersionItem is a version of an object, or a delete marker.
type VersionItem struct {
	VersionID    string    `json:"versionId"`
	Modified     time.Time `json:"modified"`
	DeleteMarker bool      `json:"deleteMarker"`
	Size         int64     `json:"size"`
	ETag         string    `json:"etag,omitempty"`
	LegalHold    bool      `json:"legalHold"`
	// RetainedUntil is absent without a retention.
	RetainedUntil *time.Time `json:"retainedUntil,omitempty"`
}

// Restoration asks for deleted objects.
type Restoration struct {
	BucketID BucketID `json:"bucketId"`
	Keys     []string `json:"keys"`
}

// Restored are the keys of objects that came back.
type Restored struct {
	Keys []string `json:"keys"`
}
