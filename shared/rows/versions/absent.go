package versions

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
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
// replicas, and the tombstones keep a recovery from restoring them. Errors: Unavailable if one has been
// restored before its tombstone, so that the deletion must be repeated; those of metaapi.Rows.
func (s Store) DeleteAbsent(ctx context.Context, at Location, names ...record.VersionName) error {
	err := each(names, func(n *record.VersionName) error {
		_, err := s.Rows.Put(ctx, AbsentKey(at, *n), nil)
		return err
	})
	if err != nil {
		return err
	}

	c, err := s.read(ctx, at)
	if err != nil {
		return err
	}
	for _, name := range names {
		found, err := c.findAny(name)
		if err != nil {
			return err
		}
		if found != nil && (found.Named || found.Arrived != 0) { // otherwise a client has written a new null version
			return fault.New(fault.Unavailable, "version %s was restored during its deletion", name)
		}
	}
	return nil
}
