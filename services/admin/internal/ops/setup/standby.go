package setup

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// EnterStandby puts the store, or the bucket that a restore creates, into standby if the backup is of
// another cluster. It must precede the import of the backup's records. Errors: Invalid, Conflict.
func (o *Ops) EnterStandby(ctx context.Context, r adminapi.Restore, earlier *adminapi.Restores) (err error) {
	// Release 1.3 had no standby, so a store that it has restored is already in service.
	if r.Cluster == o.View().Cluster.ID || r.Cluster == earlier.From {
		return nil
	}

	var bucket object.BucketID
	if r.Bucket != "" {
		if bucket, err = object.ParseBucketID(r.Bucket); err != nil {
			return fault.Wrap(fault.Invalid, err, "the bucket of a restore")
		}
		if o.View().Bucket(bucket) != nil {
			return nil
		}
	}

	rev, err := o.Store.EnterStandby(ctx, r.Cluster, bucket)
	_, err = o.Done(ctx, rev, err)
	return err
}

// Promote declares that the restored store or buckets replace their originals.
func (o *Ops) Promote(ctx context.Context) (adminv2.Promotion, ops.Receipt, error) {
	ended, rev, err := o.Store.Promote(ctx)
	receipt, err := o.Done(ctx, rev, err)

	out := adminv2.Promotion{Clusters: append([]string{}, ended.Originals...), Buckets: []string{}, Copied: ended.Copied != ""}
	v := o.View()
	for _, id := range ended.Buckets {
		if v.Bucket(id) != nil {
			out.Buckets = append(out.Buckets, v.BucketLabel(id))
		}
	}
	return out, receipt, err
}
