package wire

import (
	"maps"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/analyzer"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

func describeCORS(r setting.CORSRule) adminv2.CORSRule {
	return adminv2.CORSRule{ID: NilIfZero(r.ID), AllowedOrigin: r.AllowedOrigins, AllowedMethod: r.AllowedMethods, AllowedHeader: NonNil(r.AllowedHeaders), ExposeHeader: NonNil(r.ExposeHeaders), MaxAgeSeconds: r.MaxAgeSeconds}
}

// DescribeBucket writes a bucket, without what is counted of it.
func DescribeBucket(v *control.View, b *catalog.Bucket) adminv2.BucketInfo {
	info := adminv2.BucketInfo{
		ID: adminv2.Bucket(b.ID), Created: b.Created, GlobalAliases: NonNil(v.GlobalAliases(b.ID)), Keys: []adminv2.BucketInfoKey{},
		Quotas: adminv2.BucketQuotas{MaxSize: b.MaxBytes, MaxObjects: b.MaxObjects}, Settings: b.Settings, Public: analyzer.Public(v, b),
		Clone: DescribeClone(v, b), DenyScope: string(b.EffectiveDenyScope()),
	}
	if w := b.Website; w != nil {
		info.WebsiteAccess, info.WebsiteConfig = true, &adminv2.WebsiteConfig{IndexDocument: w.IndexDocument, ErrorDocument: NilIfZero(w.ErrorDocument), RoutingRules: describeRouting(w.Rules)}
	}
	for _, r := range b.Lifecycle {
		info.LifecycleRules = append(info.LifecycleRules, describeLifecycle(&r))
	}
	for _, r := range b.CORS {
		info.CORSRules = append(info.CORSRules, describeCORS(r))
	}
	local, keys := map[string][]string{}, slices.Collect(maps.Keys(b.Keys))
	for _, l := range v.LocalAliases(b.ID) {
		local[l.KeyID], keys = append(local[l.KeyID], l.Name), append(keys, l.KeyID)
	}
	keys = append(keys, v.ByPolicy(b.ID)...)
	slices.Sort(keys)
	for _, id := range slices.Compact(keys) {
		if k := v.Key(id); k != nil {
			prefixes := v.Parts(k)[b.ID]
			described := adminv2.BucketInfoKey{AccessKeyID: id, Name: k.Name, Permissions: adminv2.BucketPerm(b.Keys[id]), BucketLocalAliases: NonNil(local[id]), Prefixes: prefixes, Within: within(k, prefixes)}
			if described.Permissions == (adminv2.BucketPerm{}) && local[id] == nil && described.Prefixes != nil {
				info.PolicyKeys = append(info.PolicyKeys, described)
				continue
			}
			info.Keys = append(info.Keys, described)
		}
	}
	return info
}

// DescribeClone returns nil unless b is an unfinished clone, or inherits the denials of a source.
func DescribeClone(v *control.View, b *catalog.Bucket) *adminv2.CloneInfo {
	switch {
	case b.Cloning != nil:
		return &adminv2.CloneInfo{Source: v.BucketLabel(b.Cloning.Source), At: b.Cloning.At, Unfinished: true, SourceDenials: len(b.Sources) > 0, LimitsOlderKeys: b.LimitsOlderKeys()}
	case len(b.Sources) > 0:
		return &adminv2.CloneInfo{Source: v.BucketLabel(b.Sources[0].ID), SourceDenials: true, LimitsOlderKeys: b.LimitsOlderKeys()}
	}
	return nil
}
