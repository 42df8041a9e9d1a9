package metaapi

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/object"
)

// Logs is the table of the audit log and the usage statistics. The table's number comes right after
// the numbers of the outbox tables. The table's rows are stored under the bucket ids that LogBucket
// returns.
const Logs = firstOutbox + outboxes

// LogBucket returns the pseudo bucket id for the rows of a log: the log's name, padded with zeros.
// Real bucket ids are random, so they do not collide with a pseudo id. The pseudo id is part of the
// stored format.
func LogBucket(name string) (id object.BucketID) {
	copy(id[:], name)
	return id
}

// errMissing aborts the deletion of a row that does not exist.
var errMissing = errors.New("there is no such row")

// Remove deletes rows, and returns how many of them existed. A missing row costs no write.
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
