package control

import (
	"hash/maphash"
	"sync/atomic"

	"hangar.example/hangar.git/shared/domain/object"
)

// lookups caches the records that were recently found in one View, so it needs no invalidation.
type lookups struct {
	keys    lookupCache[string]
	buckets lookupCache[object.BucketID]
}

// lookupCache is a small direct-mapped cache of records by id. It is safe for concurrent use.
type lookupCache[ID comparable] [32]atomic.Pointer[foundRecord[ID]]

type foundRecord[ID comparable] struct {
	id     ID
	record packedRecord
}

// find returns the cached record of an id, or else the result of search. It is empty unless the record exists.
func (c *lookupCache[ID]) find(id ID, search func() (packedRecord, bool)) packedRecord {
	slot := &c[maphash.Comparable(seed, id)%uint64(len(c))]
	if f := slot.Load(); f != nil && f.id == id {
		return f.record
	}

	record, ok := search()
	if !ok || !record.exists() {
		return ""
	}
	slot.Store(&foundRecord[ID]{id, record})
	return record
}
