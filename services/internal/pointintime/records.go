package pointintime

import (
	"context"
	"encoding/json"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Records stores the rewinds and the erased objects of a bucket. Backups do not include them.
// Errors: Corrupt, and those of Rows.
type Records struct {
	Rows   metaapi.Rows
	Bucket object.BucketID
}

var recordsBucket = metaapi.LogBucket("history")

// IsRecord reports whether a row belongs to Records.
func IsRecord(key metaapi.RowKey) bool {
	return key.Table == metaapi.Logs && key.Bucket == recordsBucket || IsErasure(key)
}

func (r Records) row(name string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: recordsBucket, Key: r.Bucket.String() + " " + name}
}

// Delete removes the records of a deleted bucket. Its erasures can be many, and are left to the
// versions repair.
func (r Records) Delete(ctx context.Context) error {
	var errs []error
	keys := append(r.erasureRows(), r.row(jobsRow))
	for i, got := range r.Rows.GetMany(ctx, keys) {
		if got.Value != nil {
			_, got.Err = r.Rows.Put(ctx, keys[i], nil)
		}
		errs = append(errs, got.Err)
	}
	return errors.Join(errs...)
}

// decodeList takes the results of Rows.Get.
func decodeList[T any](row metaapi.Row, err error) ([]T, error) {
	if err != nil || row.Value == nil {
		return nil, err
	}

	var list []T
	err = json.Unmarshal(row.Value.Body, &list)
	return list, fault.Wrap(fault.Corrupt, err, "a record of the bucket's history")
}

// updateList modifies a list by compare-and-set, so change may run several times.
func updateList[T any](ctx context.Context, rows metaapi.Rows, key metaapi.RowKey, change func([]T) []T) error {
	_, err := rows.Update(ctx, key, func(row metaapi.Row) (*metaapi.Value, error) {
		list, err := decodeList[T](row, nil)
		if err != nil {
			return nil, err
		}
		body, err := json.Marshal(change(list))
		return &metaapi.Value{Head: []byte("{}"), Body: body}, err
	})
	return err
}
