package adminv2

// LostObjects is a page of ListLostObjects. A page can be empty although others follow, and a version
// can appear on several pages.
type LostObjects struct {
	Objects []LostObject `json:"objects"`
	// Errors name the nodes that could not be examined. The list may then be incomplete.
	Errors []string `json:"errors,omitempty"`
	Next   string   `json:"next,omitempty"`
}

// LostObject is an object version, or an unfinished multipart upload, with a block that no replica
// can read.
type LostObject struct {
	BucketID BucketID `json:"bucketId"`
	// Bucket is the bucket's first global alias, or else its id.
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	// VersionID is the S3 version id. An unfinished upload has an UploadID instead.
	VersionID string `json:"versionId,omitempty"`
	UploadID  string `json:"uploadId,omitempty"`
	IsLatest  bool   `json:"isLatest"`
	Size      int64  `json:"size"`
	// BlockHash is one of the lost blocks, and Node a node that lacks it, as PurgeBlocks takes them.
	BlockHash string `json:"blockHash"`
	Node      string `json:"node"`
}
