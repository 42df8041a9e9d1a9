package keys

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
)

// RenewKey rotates the secret of an access key, and keeps the old secret valid for the given grace
// period. A grace period above 0 requires that every gateway supports two secrets per key, because
// an older gateway would refuse clients with the old secret.
func (o *Ops) RenewKey(ctx context.Context, id string, keep time.Duration) (*catalog.Key, ops.Receipt, error) {
	if keep > 0 {
		if err := o.Require(ctx, feature.Renewals, "Keeping the old secret of a key"); err != nil {
			return nil, ops.Receipt{}, err
		}
	}
	renewed, rev, err := o.Store.RenewKey(ctx, id, o.Now(), keep)
	receipt, err := o.Done(ctx, rev, err)
	return renewed, receipt, err
}

// EndOldSecret revokes the secret that an access key had before its last rotation.
func (o *Ops) EndOldSecret(ctx context.Context, id string) (*catalog.Key, ops.Receipt, error) {
	k, rev, err := o.Store.EndFormerSecret(ctx, id)
	receipt, err := o.Done(ctx, rev, err)
	return k, receipt, err
}
