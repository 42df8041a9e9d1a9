package adminv2

// TableStats has Garage's figures of a table. Digests are kept with the rows, and
// rows are written where they belong at once: the first two queues are empty.
type TableStats struct {
	TableName      string `json:"tableName"`
	Items          int64  `json:"items"`
	MerkleItems    int64  `json:"merkleItems" jsonschema:"rows that are in digests: with those that wait to be collected"`
	MerkleQueueLen int64  `json:"merkleQueueLen"`
	InsertQueueLen int64  `json:"insertQueueLen"`
	GCQueueLen     int64  `json:"gcQueueLen" jsonschema:"rows without a value that wait to be collected"`
	// Bytes is an extension: what the items count for.
	Bytes int64 `json:"bytes"`
}

// BlockManagerStats has Garage's figures of the blocks of a node.
type BlockManagerStats struct {
	RCEntries      int64 `json:"rcEntries" jsonschema:"blocks held"`
	ResyncQueueLen int64 `json:"resyncQueueLen"`
	ResyncErrors   int64 `json:"resyncErrors"`
}
