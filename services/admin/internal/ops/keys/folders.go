package keys

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// RevokeFolder removes permissions from the policy of a key, if that policy was generated for a
// folder of the bucket. Any other policy stays unchanged.
func (o *Ops) RevokeFolder(ctx context.Context, keyID string, bucket object.BucketID, revoked catalog.Permission) (ops.Receipt, error) {
	_, rev, err := o.Store.UpdateKey(ctx, keyID, func(k *catalog.Key) (err error) {
		if k.Policy == nil || k.Parent != "" || k.Governed() { // without its policy, a service account would have more access
			return catalog.ErrUnchanged
		}

		f, generated := k.Policy.Folder()
		if b := o.View().Resolve(k, f.Bucket); !generated || b == nil || b.ID != bucket {
			return catalog.ErrUnchanged
		}

		k.Policy = nil
		f.Read, f.Write = f.Read && !revoked.Read, f.Write && !revoked.Write
		if f.Read || f.Write {
			k.Policy, err = policy.ForKey(f.Policy())
		}
		return err
	})
	return o.Done(ctx, rev, err)
}

// BindFolders rewrites the policies of folder keys, which are access keys limited to one prefix, to
// refer to their bucket by id. Earlier versions of Hangar wrote the bucket's name into the policy,
// so the access key would also have access to a later bucket with that name. Policies that a user
// wrote or edited are not changed.
func (o *Ops) BindFolders(ctx context.Context) error {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return err
	}

	for _, k := range v.Keys() {
		if k.Policy == nil {
			continue
		}

		f, ok := k.Policy.Folder()
		b := v.Alias(f.Bucket)
		if !ok || b == nil {
			continue
		}

		f.Bucket = b.ID.String()
		bound, err := policy.ForKey(f.Policy())
		if err != nil {
			return err
		}

		_, rev, err := o.Store.UpdateKey(ctx, k.ID, func(now *catalog.Key) error {
			if now.Policy != nil && now.Policy.String() == k.Policy.String() {
				now.Policy = bound
			}
			return nil
		})

		if _, err := o.Done(ctx, rev, err); err != nil {
			return err
		}
		o.Log.InfoContext(ctx, "the policy of a folder key now refers to its bucket by id instead of by name", "key", k.ID, "bucket", b.ID)
	}
	return nil
}
