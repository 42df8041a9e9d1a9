package metaapi

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/object"
)

// Logs is the table of what the cluster writes down about itself: the audit log and usage.
// The table follows those of outboxes. Its rows lie in buckets that LogBucket names.
const Logs = firstOutbox + outboxes

// LogBucket is the id under which the rows of a log lie: the log's name, filled up with zeros.
// Ids of real buckets are random, so none is the same. Stored format.
func LogBucket(name string) (id object.BucketID) {
	copy(id[:], name)
	return id
}

// errMissing ends the removal of a row that is not there.
var errMissing = errors.New("there is no such row")

// Remove deletes rows, and returns how many of them there were. A missing row costs no write.
func Remove(ctx context.Context, rows Rows, keys []RowKey) (removed int, err error) {
	changes := make([]Change, len(keys))
	for i, key := range keys {
		changes[i] = Change{Key: key, Decide: func(now Row) (*Value, error) {
			if now.Value == nil {
				return nil, errMissing
			}
			return nil, nil
		}}
	}
	for _, c := range rows.UpdateMany(ctx, changes) {
		if c.Err == nil {
			removed++
		} else if !errors.Is(c.Err, errMissing) {
			err = c.Err
		}
	}
	return removed, err
}
