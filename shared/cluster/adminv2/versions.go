package adminv2

import (
	"time"
)

// DeletedObjects is the answer of ListDeletedObjects.
type DeletedObjects struct {
	Objects []DeletedObject `json:"objects"`
	// Next is the value of the parameter `after` that requests the next page. Next is absent on the
	// last page.
	Next string `json:"next,omitempty"`
}

// DeletedObject is an object that has only noncurrent versions left.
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
	// RetainedUntil is absent if the version has no Object Lock retention.
	RetainedUntil *time.Time `json:"retainedUntil,omitempty"`
}

// Restoration is the body of RestoreObjects.
type Restoration struct {
	BucketID BucketID `json:"bucketId"`
	Keys     []string `json:"keys"`
}

// Restored is the answer of RestoreObjects: the keys of the restored objects.
type Restored struct {
	Keys []string `json:"keys"`
}

// InspectedObject is the answer of InspectObject.
type InspectedObject struct {
	BucketID BucketID        `json:"bucketId"`
	Key      string          `json:"key"`
	Versions []ObjectVersion `json:"versions"`
}

// ObjectVersion is a version of an object, or an unfinished upload.
type ObjectVersion struct {
	UUID         string        `json:"uuid"`
	Timestamp    time.Time     `json:"timestamp"`
	Encrypted    bool          `json:"encrypted"`
	Uploading    bool          `json:"uploading"`
	Aborted      bool          `json:"aborted"`
	DeleteMarker bool          `json:"deleteMarker"`
	Inline       bool          `json:"inline"`
	Size         *int64        `json:"size"`
	ETag         *string       `json:"etag"`
	Headers      [][2]string   `json:"headers"`
	Blocks       []ObjectBlock `json:"blocks"`
	// BlocksOmitted extends Garage's API with the number of blocks that are not listed.
	BlocksOmitted int64 `json:"blocksOmitted,omitempty"`
	// ContentLost also extends it. Headers and Blocks are then unknown.
	ContentLost bool `json:"contentLost,omitempty"`
}

// ObjectBlock is a block of an object.
type ObjectBlock struct {
	PartNumber int    `json:"partNumber"`
	Offset     int64  `json:"offset"`
	Hash       string `json:"hash"`
	Size       int64  `json:"size"`
}
