package setup

import (
	"cmp"
	"context"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// reclaimNames gives restored buckets the global aliases that control.Store.Adopt would refuse or skip:
// those of placeholders, and deleted ones. A deleted alias stays deleted only in the cluster that made
// the backup, and only if the bucket has another one. The result names the deleted placeholders.
func (o *Ops) reclaimNames(ctx context.Context, in adminapi.ControlRecords) (replaced []string, err error) {
	for _, r := range in.Records {
		name, isAlias := strings.CutPrefix(r.Key, "alias.")
		if !isAlias {
			continue
		}

		want, err := control.DecodeAlias(r)
		if err != nil {
			return nil, fault.Wrap(fault.Invalid, err, "record %q", r.Key)
		}

		v := o.View()
		free := false
		switch holder := v.Alias(name); {
		case v.Bucket(want.Bucket) == nil, cmp.Or(in.Cluster, v.Cluster.ID) == v.Cluster.ID && len(v.GlobalAliases(want.Bucket)) > 0:
		case holder == nil:
			free, err = o.Store.WasBucket(ctx, name)
		case holder.ID != want.Bucket:
			if free, err = o.removePlaceholder(ctx, holder, name, want.Bucket); free {
				replaced = append(replaced, name)
			}
		}
		if err == nil && free {
			var rev catalog.Revision
			rev, err = o.Store.AddAlias(ctx, want.Bucket, name)
			_, err = o.Propagate(ctx, rev, err)
		}

		if err != nil {
			return nil, err
		}
	}
	return replaced, nil
}

// removePlaceholder deletes a bucket if it is empty, and was created by an apply file or by
// HANGAR_DEFAULT_BUCKET. The local aliases and folders that a file gave to keys move to the successor,
// and so do the grants of groups.
func (o *Ops) removePlaceholder(ctx context.Context, b *catalog.Bucket, name string, successor object.BucketID) (removed bool, err error) {
	if isDefault, err := o.Store.IsDefaultBucket(ctx, name); err != nil || !isDefault && b.Applied["bucket"] == "" {
		return false, err
	}

	before := o.View()
	if _, err := o.Buckets.DeleteBucket(ctx, b.ID); fault.Is(err, fault.NotEmpty) {
		return false, nil
	} else if err != nil {
		return false, err
	}

	for _, alias := range before.LocalAliases(b.ID) {
		if _, err := o.Store.AddLocalAlias(ctx, successor, alias.KeyID, alias.Name); err != nil {
			return true, err
		}
	}

	for _, id := range before.ByPolicy(b.ID) {
		if _, _, err := o.Store.UpdateKey(ctx, id, func(k *catalog.Key) (err error) {
			folder, ok := k.Policy.Folder()
			if !ok || k.Applied["policy"] == "" {
				return catalog.ErrUnchanged
			}
			folder.Bucket = strings.Replace(folder.Bucket, b.ID.String(), successor.String(), 1)
			k.Policy, err = folder.Document()
			return err
		}); err != nil {
			return true, err
		}
	}
	return true, o.IAM.MoveGrants(ctx, b.ID, successor)
}
