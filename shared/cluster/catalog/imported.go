package catalog

import "time"

// Imported records the state in which imports from MinIO have left one policy, group, user or service
// account. It is separate from that item's record, because it must outlive a deletion in this cluster.
type Imported struct {
	// Sources has an entry for each MinIO that had the item at its last import, by deployment id. The
	// entry is zero from the start of the item's first import until that has succeeded.
	Sources map[string]Agreement `json:"sources,omitempty"`
}

// Agreement is the state of an item when MinIO and this cluster last had the same.
type Agreement struct {
	// Digest covers the item without its secret, which a digest would expose to guessing.
	Digest string `json:"digest,omitempty"`
	// SecretSet and Generation show whether the secret of an access key has changed since.
	SecretSet  int64 `json:"secretSet,omitempty"`
	Generation int64 `json:"generation,omitempty"`
}

// ImportSource is a MinIO from which users were imported.
type ImportSource struct {
	// First is the time of the first recorded import.
	First time.Time `json:"first"`
}
