package adminv2

// BlockError is a block that failed to resync.
type BlockError struct {
	BlockHash      string `json:"blockHash"`
	RefCount       int64  `json:"refcount"`
	ErrorCount     int64  `json:"errorCount"`
	LastTrySecsAgo int64  `json:"lastTrySecsAgo"`
	NextTryInSecs  int64  `json:"nextTryInSecs"`
	// Message extends Garage's API.
	Message string `json:"message,omitempty"`
}

// WhichBlock is the body of GetBlockInfo.
type WhichBlock struct {
	BlockHash *string `json:"blockHash" jsonschema:"the hash of a block, or its first 4 digits or more"`
}

// BlockInfo lists the references to a block on a node.
type BlockInfo struct {
	BlockHash string         `json:"blockHash"`
	RefCount  int64          `json:"refcount"`
	Versions  []BlockVersion `json:"versions"`
	// The following fields extend Garage's API.
	Present     bool  `json:"present"`
	StoredBytes int64 `json:"storedBytes"`
}

// BlockVersion is an object version or an upload that references a block.
type BlockVersion struct {
	VersionID        string    `json:"versionId"`
	RefDeleted       bool      `json:"refDeleted"`
	VersionDeleted   bool      `json:"versionDeleted"`
	GarbageCollected bool      `json:"garbageCollected"`
	Backlink         *Backlink `json:"backlink"`
}

// Backlink names the object or the upload that references a block. Only one field is set.
type Backlink struct {
	Object *ObjectLink `json:"object,omitempty"`
	Upload *UploadLink `json:"upload,omitempty"`
}

// ObjectLink names an object that needs a block.
type ObjectLink struct {
	BucketID BucketID `json:"bucketId"`
	Key      string   `json:"key"`
}

// UploadLink names an unfinished upload that needs a block.
type UploadLink struct {
	UploadID               string   `json:"uploadId"`
	UploadDeleted          bool     `json:"uploadDeleted"`
	UploadGarbageCollected bool     `json:"uploadGarbageCollected"`
	BucketID               BucketID `json:"bucketId"`
	Key                    string   `json:"key"`
}

// RetryBlocks is the body of RetryBlockResync.
type RetryBlocks struct {
	All         bool     `json:"all,omitempty"`
	BlockHashes []string `json:"blockHashes,omitempty"`
}

// RetriedBlocks counts the blocks whose resync is retried.
type RetriedBlocks struct {
	Count int64 `json:"count"`
}

// PurgedBlocks counts the objects, uploads and references that PurgeBlocks has deleted.
type PurgedBlocks struct {
	BlocksPurged    int64 `json:"blocksPurged"`
	ObjectsDeleted  int64 `json:"objectsDeleted"`
	UploadsDeleted  int64 `json:"uploadsDeleted"`
	VersionsDeleted int64 `json:"versionsDeleted"`
	BlockRefsPurged int64 `json:"blockRefsPurged"`
}

// OlderThan is the body of CleanupIncompleteUploads.
type OlderThan struct {
	BucketID      string `json:"bucketId"`
	OlderThanSecs *int64 `json:"olderThanSecs"`
}

// CleanedUp counts the multipart uploads that were aborted.
type CleanedUp struct {
	UploadsDeleted int64 `json:"uploadsDeleted"`
}

// LostObjects is a page of ListLostObjects. A page can be empty although others follow, and a version
// can appear on several pages.
type LostObjects struct {
	Objects []LostObject `json:"objects"`
	// Errors name the nodes and objects that could not be examined. The list may then be incomplete.
	Errors []string `json:"errors,omitempty"`
	Next   string   `json:"next,omitempty"`
}

// LostObject is an object version, an unfinished multipart upload, or a part of a version history
// that no replica can read.
type LostObject struct {
	BucketID BucketID `json:"bucketId"`
	// Bucket is the bucket's first global alias, or else its id.
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	// VersionID is the S3 version id. An unfinished upload has an UploadID instead.
	VersionID string `json:"versionId,omitempty"`
	UploadID  string `json:"uploadId,omitempty"`
	// HistoryEntries replaces both ids for a lost part of a version history. It is the number of versions
	// and delete markers in that part, and Size is their total.
	HistoryEntries int64 `json:"historyEntries,omitempty"`
	IsLatest       bool  `json:"isLatest"`
	Size           int64 `json:"size"`
	// BlockHash is one of the lost blocks, and Node a node that lacks it, as PurgeBlocks takes them.
	// Node is empty if no node has a record of the block, and both are empty if metadata is lost.
	BlockHash string `json:"blockHash"`
	Node      string `json:"node"`
}

// LostObjectDeletion names an entry of ListLostObjects, by one of VersionID, UploadID and History.
type LostObjectDeletion struct {
	BucketID  BucketID `json:"bucketId"`
	Key       string   `json:"key"`
	VersionID string   `json:"versionId,omitempty"`
	UploadID  string   `json:"uploadId,omitempty"`
	// History selects the lost part of the object's version history.
	History bool `json:"history,omitempty"`
}

// DeletedLostObject is the result of DeleteLostObject.
type DeletedLostObject struct {
	// Deleted is false if the version no longer exists, or is readable again.
	Deleted bool `json:"deleted"`
}
