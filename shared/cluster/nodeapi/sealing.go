package nodeapi

import "hangar.example/hangar.git/shared/domain/object"

// Sealing is how far a round has come that seals what was stored in plain. A round goes through
// the buckets in the order of their ids, and in each through some tables.
type Sealing struct {
	Round int `json:"round"`
	// Steps grows with each change within the round.
	Steps int64 `json:"steps"`
	// The round goes on in Bucket and its table number Table, behind the row (Key, Sub).
	Bucket object.BucketID `json:"bucket,omitzero"`
	Table  int             `json:"table,omitempty"`
	Key    []byte          `json:"key,omitempty"`
	Sub    []byte          `json:"sub,omitempty"`
	// Seen counts objects and items. Sealed counts the versions and items that were sealed, Bytes
	// their content.
	Seen   int64 `json:"seen"`
	Sealed int64 `json:"sealed"`
	Bytes  int64 `json:"bytes"`
	// Left counts what stays in plain until the next round. Problem is the last reason.
	Left    int64  `json:"left,omitempty"`
	Problem string `json:"problem,omitempty"`
	Done    bool   `json:"done,omitempty"`
}

// After reports whether s has come further than other.
func (s *Sealing) After(other *Sealing) bool {
	return s.Round > other.Round || s.Round == other.Round && !other.Done && (s.Done || s.Steps > other.Steps)
}
