package adminv2

// TableStats holds the statistics of a table in Garage's format. MerkleQueueLen and InsertQueueLen
// are always 0, because Hangar updates digests together with the rows, and writes rows directly to
// their replicas.
type TableStats struct {
	TableName      string `json:"tableName"`
	Items          int64  `json:"items"`
	MerkleItems    int64  `json:"merkleItems" jsonschema:"rows covered by digests, including tombstones"`
	MerkleQueueLen int64  `json:"merkleQueueLen"`
	InsertQueueLen int64  `json:"insertQueueLen"`
	GCQueueLen     int64  `json:"gcQueueLen" jsonschema:"tombstones that await garbage collection"`
	// Bytes extends Garage's API with the total size that is accounted to the table's items.
	Bytes int64 `json:"bytes"`
}

// BlockManagerStats holds the block statistics of a node in Garage's format.
type BlockManagerStats struct {
	RCEntries      int64 `json:"rcEntries" jsonschema:"blocks held"`
	ResyncQueueLen int64 `json:"resyncQueueLen"`
	ResyncErrors   int64 `json:"resyncErrors"`
}
