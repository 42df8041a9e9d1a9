package buckets

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// RecordLeadingSlash stores the bucket's setting unless it has one. The first of several concurrent
// calls wins.
func (o *Ops) RecordLeadingSlash(ctx context.Context, id object.BucketID, value setting.LeadingSlash) (catalog.Revision, error) {
	_, rev, err := o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		b.LeadingSlash = cmp.Or(b.LeadingSlash, value)
		return nil
	})
	return rev, err
}

// decideLeadingSlash implements adminapi.DecideLeadingSlash.
func (o *Ops) decideLeadingSlash(ctx context.Context, id object.BucketID) error {
	b, rev, err := o.Store.Bucket(ctx, id)
	if err != nil {
		return err
	}

	if b.LeadingSlash == "" {
		var value setting.LeadingSlash
		value, err = o.initialLeadingSlash(ctx, b)
		if err != nil {
			return err
		}
		rev, err = o.RecordLeadingSlash(ctx, id, value)
	}
	_, err = o.Propagate(ctx, rev, err)
	return err
}

// initialLeadingSlash returns MinIO's behaviour, unless that would hide stored objects or let
// requests escape a policy.
func (o *Ops) initialLeadingSlash(ctx context.Context, b *catalog.Bucket) (setting.LeadingSlash, error) {
	if err := cmp.Or(ops.NeedRows(o.Rows), o.Fresh(ctx)); err != nil {
		return "", err
	}
	if b.Policy != nil && b.Policy.NamesSlashKeys(b.Policy.Bucket()) {
		return setting.SlashKeep, nil
	}

	names := o.View().GlobalAliases(b.ID)
	for _, k := range o.View().Keys() {
		if slices.ContainsFunc(names, k.Policy.NamesSlashKeys) {
			return setting.SlashFallback, nil
		}
	}

	// Uploads come first, so that an upload that completes meanwhile is found in one of the tables.
	for _, table := range []metaapi.Table{metaapi.Uploads, metaapi.Objects} {
		// The key "/", which some clients create as the root folder, is the same under every setting.
		page, err := o.Rows.Scan(ctx, metaapi.Range{Table: table, Bucket: b.ID, Prefix: "/", FromKey: "/", FromExcluded: true, Limit: 1})
		if err != nil {
			return "", err
		}
		if len(page.Entries) > 0 {
			return setting.SlashFallback, nil
		}
	}
	return setting.SlashDrop, nil
}
