package control

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// RenewKey rotates the secret of an access key. The old secret stays valid for the given grace
// period. An access key has at most two valid secrets. While an old secret is still valid, only a
// rotation with a grace period of 0 is allowed, and that rotation revokes both existing secrets.
// Errors: NotFound; Conflict.
func (s *Store) RenewKey(ctx context.Context, id string, now time.Time, keep time.Duration) (*catalog.Key, catalog.Revision, error) {
	secret := catalog.NewSecret()
	return s.UpdateKey(ctx, id, func(k *catalog.Key) error {
		former := k.FormerAt(now)
		if keep > 0 && former != nil {
			return fault.New(fault.Conflict, "the key has an old secret already, which is valid until %s: revoke that secret first (hangar key rotate %s --finish), or both of them (--keep 0)",
				former.Until.Format(time.RFC3339), shell.Quote(id))
		}
		if k.Former = nil; keep > 0 {
			k.Former = &catalog.FormerSecret{Secret: k.Secret, Until: now.Add(keep).UTC().Truncate(time.Second)}
		}
		k.Secret, k.Renewed = secret, now.UTC()
		return nil
	})
}

// EndFormerSecret revokes the old secret of an access key, if it has one. Errors: NotFound.
func (s *Store) EndFormerSecret(ctx context.Context, id string) (*catalog.Key, catalog.Revision, error) {
	return s.UpdateKey(ctx, id, func(k *catalog.Key) error {
		if k.Former == nil {
			return catalog.ErrUnchanged
		}
		k.Former = nil
		return nil
	})
}
