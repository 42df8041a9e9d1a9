package bodies

import (
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/shared/blocks/segment"
)

const (
	maxRecentRecords = 2048
	maxRecentBytes   = 32 << 20
	// maxRecentRecordBytes holds any inline object with its metadata.
	maxRecentRecordBytes = 48 << 10
)

// recentRecords caches the records that were read last, so that repeated reads of a small object cost
// neither a system call nor a copy. It is safe for concurrent use.
type recentRecords struct {
	records  *lru.Cache[segment.Location, []byte]
	bytes    atomic.Int64
	maxBytes int64
}

// newRecentRecords returns a cache with a fraction of the usual limits.
func newRecentRecords(divisor int) (_ *recentRecords, err error) {
	r := &recentRecords{maxBytes: int64(maxRecentBytes / divisor)}
	r.records, err = lru.NewWithEvict(maxRecentRecords/divisor, func(_ segment.Location, data []byte) { r.bytes.Add(-int64(len(data))) })
	return r, err
}

func (r *recentRecords) add(at segment.Location, data []byte) {
	if len(data) > maxRecentRecordBytes {
		return
	}
	if known, _ := r.records.ContainsOrAdd(at, data); known {
		return
	}
	r.bytes.Add(int64(len(data)))
	for r.bytes.Load() > r.maxBytes && r.records.Len() > 0 {
		r.records.RemoveOldest()
	}
}
