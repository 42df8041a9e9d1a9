package adminv2

// The values of MergeItem.Reason for a conflict. Each comment names the effect of MergeOrder.Confirmed.
const (
	// ConflictMaybeDeleted is a former version or K2V value that may have been deleted or overwritten. It is restored.
	ConflictMaybeDeleted = "maybe-deleted"
	// ConflictBothWritten is a former write of an object that the store has written too. It replaces the store's.
	ConflictBothWritten = "both-written"
	// ConflictDeletedThere is a version of the store that a former node may have deleted. It is deleted, unless it is locked.
	ConflictDeletedThere = "deleted-there"
	// ConflictAttributes is a version with other tags, locks or ACL on a former node. It gets these, but no weaker lock.
	ConflictAttributes = "attributes"
	// ConflictNeedsVersioning is a former noncurrent version or delete marker in a bucket without versioning. It has no effect.
	ConflictNeedsVersioning = "needs-versioning"
	// ConflictSameUpload is a multipart upload that both sides have completed with different parts. It has no effect.
	ConflictSameUpload = "same-upload"
	// ConflictItemFull is a K2V item that has no room for its former values. It has no effect.
	ConflictItemFull = "item-full"
	// ConflictChanged is an object or K2V item that has changed during the merge. It has no effect.
	ConflictChanged = "changed"
)

// The values of MergeItem.Reason for MergeOmitted.
const (
	// OmittedUpload is an unfinished multipart upload.
	OmittedUpload = "unfinished-upload"
	// OmittedCorruptRows means that the directory in MergeItem.Key has lost rows to corruption.
	OmittedCorruptRows = "corrupt-rows"
)

// FormerContentRequest selects a part of the content that a former node has for a conflict.
type FormerContentRequest struct {
	// Content is MergeItem.Content.
	Content string `json:"content"`
	// Offset is the number of bytes that earlier responses have returned.
	Offset int64 `json:"offset,omitempty"`
}

// FormerContent is a part of an object version, or the values of a K2V item in the JSON format of ReadItem.
type FormerContent struct {
	Data []byte `json:"data"`
	More bool   `json:"more,omitempty"`
}
