package control

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Notifying returns the buckets that have event notifications, without decoding the other buckets.
func (v *View) Notifying() []*catalog.Bucket {
	found := decodeAll[catalog.Bucket](v, prefixBkt, func(s packedRecord) bool { return s.exists() && bytes.Contains(s.value(), []byte(`"notifications":`)) })
	return slices.DeleteFunc(found, func(b *catalog.Bucket) bool { return len(b.Notifications) == 0 })
}
