package nodeapi

import "fmt"

// DiskErrors counts failed reads, failed writes or syncs, and corrupt records.
type DiskErrors struct {
	Read     int64 `json:"read"`
	Write    int64 `json:"write"`
	Checksum int64 `json:"checksum"`
}

// Plus returns the sum of two counts.
func (e DiskErrors) Plus(other DiskErrors) DiskErrors {
	return DiskErrors{e.Read + other.Read, e.Write + other.Write, e.Checksum + other.Checksum}
}

// Total counts the errors of all kinds.
func (e DiskErrors) Total() int64 { return e.Read + e.Write + e.Checksum }

func (e DiskErrors) String() string {
	return fmt.Sprintf("%d read, %d write and %d checksum errors", e.Read, e.Write, e.Checksum)
}
