package versions

import (
	"context"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// absentSub begins the sub-keys of the tombstones of absent versions.
const absentSub = "d"

// AbsentKey returns the key of the tombstone that DeleteAbsent writes. The row never has a value.
func AbsentKey(at Location, n record.VersionName) metaapi.RowKey {
	if own, ok := n.Unhyphenated(); ok {
		n = own
	}
	return metaapi.RowKey{Table: metaapi.Versions, Bucket: at.Bucket, Key: at.Key, Sub: absentSub + n.String()}
}

// DeleteAbsent records the deletion of versions that the object does not have. They may exist on lost
// replicas, and the tombstones keep a recovery from restoring them. Errors: as metaapi.Rows.Put.
func (s Store) DeleteAbsent(ctx context.Context, at Location, names ...record.VersionName) error {
	return each(names, func(n *record.VersionName) error {
		_, err := s.Rows.Put(ctx, AbsentKey(at, *n), nil)
		return err
	})
}
