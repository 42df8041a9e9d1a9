package setup

import (
	"context"
	"crypto/subtle"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Init runs Bootstrap at an operator's request, in a cluster of separate processes whose admin
// service is already running. An existing access key gets the new secret only if formerSecret
// matches its current secret. The bucket is created only together with the key.
func (o *Ops) Init(ctx context.Context, in BootstrapInput, formerSecret string) (out Bootstrapped, receipt ops.Receipt, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return out, receipt, err
	}
	if v.Cluster.ID == "" {
		return out, receipt, fault.New(fault.Unavailable, "the admin service is still starting")
	}
	in.Region, in.ReplicationFactor, in.PartitionBits = v.Cluster.Region, v.Cluster.ReplicationFactor, v.Cluster.PartitionBits
	deleted, err := o.Store.WasKey(ctx, in.AccessKey)
	if err != nil {
		return out, receipt, err
	}
	switch k := v.Key(in.AccessKey); {
	case k != nil && subtle.ConstantTimeCompare([]byte(k.Secret), []byte(formerSecret)) == 1:
		in.Bucket = ""
	case k != nil || deleted:
		in.AccessKey, in.SecretKey, in.Bucket, in.LeaveKeys = "", "", "", true
	}
	if out, err = o.Bootstrap(ctx, in); err != nil {
		return out, receipt, err
	}
	out.KeyDeleted = deleted
	v = o.View()
	if out.MadeLayout {
		o.Layouts.RecordHistory(ctx, v.Layout)
	}
	receipt, err = o.Done(ctx, v.Revision, nil)
	return out, receipt, err
}
