package buckets

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// CheckEmptiable refuses a bucket with K2V items, which S3 requests cannot delete.
func (o *Ops) CheckEmptiable(ctx context.Context, id object.BucketID) error {
	if err := ops.NeedRows(o.Rows); err != nil {
		return err
	}
	if _, _, err := o.Store.Bucket(ctx, id); err != nil {
		return err
	}

	items, err := o.Rows.Counters(ctx, metaapi.Items, id)
	if err == nil && items.Count > 0 {
		return fault.New(fault.NotEmpty, "nothing was deleted, because the bucket has K2V items: delete them first, see hangar k2v --help")
	}
	return err
}
