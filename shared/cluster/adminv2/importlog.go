package adminv2

// ImportSegment is a part of the log in which hangar import keeps the state of a bucket's objects.
type ImportSegment struct {
	Number uint64 `json:"number" jsonschema:"the position in the log, from 1"`
	Data   []byte `json:"data"`
}

// ImportLogQuery is the body of ReadImportLog.
type ImportLogQuery struct {
	BucketID string `json:"bucketId"`
	Source   string `json:"source" jsonschema:"identifies the other store, in 16 hex digits"`
	After    uint64 `json:"after,omitempty" jsonschema:"the number of the last segment that was read"`
}

// ImportLogPage is the response of ReadImportLog.
type ImportLogPage struct {
	Segments []ImportSegment `json:"segments"`
	More     bool            `json:"more"`
}

// ImportLogChange is the body of UpdateImportLog.
type ImportLogChange struct {
	BucketID string         `json:"bucketId"`
	Source   string         `json:"source" jsonschema:"identifies the other store, in 16 hex digits"`
	Append   *ImportSegment `json:"append,omitempty"`
	Truncate uint64         `json:"truncate,omitempty" jsonschema:"deletes the segments up to this number"`
}
