package httpapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/analyzer"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

func listBuckets(c call) ([]adminv2.BucketItem, error) {
	v, items := c.s.ops.View(), []adminv2.BucketItem{}
	buckets, err := pageOfBuckets(c, v.Buckets())
	for _, b := range buckets {
		item := adminv2.BucketItem{ID: adminv2.Bucket(b.ID), Created: b.Created, GlobalAliases: wire.NonNil(v.GlobalAliases(b.ID)), LocalAliases: []adminv2.LocalAlias{}}
		for _, l := range v.LocalAliases(b.ID) {
			item.LocalAliases = append(item.LocalAliases, adminv2.LocalAlias{AccessKeyID: l.KeyID, Alias: l.Name})
		}
		item.Public = analyzer.Public(v, b)
		item.Clone = wire.DescribeClone(v, b)
		items = append(items, item)
	}
	return items, err
}

func getBucketInfo(c call) (info adminv2.BucketInfo, err error) {
	by, value, err := one(c, "id", "globalAlias", "search")
	if err != nil {
		return info, err
	}
	v := c.s.ops.View()
	var b *catalog.Bucket
	switch by {
	case "id":
		var id object.BucketID
		id, err = parseBucket(value)
		b = v.Bucket(id)
	case "globalAlias":
		b = v.Alias(value)
	default:
		b, err = findBucket(v, value)
	}
	if err != nil {
		return info, err
	}
	if b == nil {
		return info, catalog.NoSuchBucket(value)
	}
	info = wire.DescribeBucket(v, b)
	err = c.s.count(c.ctx, b.ID, &info)
	return info, err
}

// findBucket finds the bucket with an id or a global alias, else the one bucket whose id
// begins with pattern.
func findBucket(v *control.View, pattern string) (found *catalog.Bucket, err error) {
	if b := v.Resolve(nil, pattern); b != nil {
		return b, nil
	}
	if len(pattern) < 2 {
		return nil, nil
	}
	for b := range v.Beginning(pattern) {
		if found != nil {
			return nil, invalid("several buckets match " + pattern)
		}
		found = b
	}
	return found, nil
}

// changed answers a change of a bucket with what the bucket is now. The change
// is made, so counts that cannot be had do not make it an error: the header
// X-Hangar-Usage then says "unavailable" and they are zero.
func changed(c call, id object.BucketID, r ops.Receipt, err error) (info adminv2.BucketInfo, _ error) {
	if err := c.applied(r, err); err != nil {
		return info, err
	}
	v := c.s.ops.View()
	b := v.Bucket(id)
	if b == nil {
		return info, catalog.NoSuchBucket(id.String())
	}
	info = wire.DescribeBucket(v, b)
	if err := c.s.count(c.ctx, b.ID, &info); err != nil {
		c.s.log.WarnContext(c.ctx, "counting a bucket", "bucket", id, "error", err)
		c.Set(HeaderUsage, "unavailable")
	}
	return info, nil
}

func createBucket(c call, in adminv2.NewBucket) (none adminv2.BucketInfo, _ error) {
	name := ""
	if in.GlobalAlias != nil {
		if name = *in.GlobalAlias; name == "" {
			return none, catalog.ValidBucketName(name)
		}
	}
	b, receipt, err := c.s.ops.Buckets.CreateBucket(c.ctx, name, in.LocalAlias)
	if err != nil {
		return none, err
	}
	return changed(c, b.ID, receipt, nil)
}

// onBucket adapts a handler for one bucket. A query parameter holds the bucket id.
func onBucket[In, Out any](p openapi.Parameter, do func(call, object.BucketID, In) (Out, error)) func(call, In) (Out, error) {
	return func(c call, in In) (none Out, _ error) {
		id, err := parseBucket(c.Query(p.Name))
		if err != nil {
			return none, err
		}
		return do(c, id, in)
	}
}

func deleteBucket(c call, id object.BucketID, _ nothing) (nothing, error) {
	return nothing{}, c.applied(c.s.ops.Buckets.DeleteBucket(c.ctx, id))
}

func parseWebsite(w adminv2.WebsiteAccess) (none setting.Change, _ error) {
	switch {
	case w.Enabled == nil:
		return none, invalid("websiteAccess: enabled is required")
	case !*w.Enabled && (w.IndexDocument != nil || w.ErrorDocument != nil || len(w.RoutingRules) > 0):
		return none, invalid("websiteAccess: documents and rules require enabled: true")
	case !*w.Enabled:
		return setting.Change{Name: "website"}, nil
	case w.IndexDocument == nil:
		return none, invalid("websiteAccess: indexDocument is required")
	}
	document := map[string]any{"IndexDocument": map[string]any{"Suffix": *w.IndexDocument}}
	if w.ErrorDocument != nil && *w.ErrorDocument != "" {
		document["ErrorDocument"] = map[string]any{"Key": *w.ErrorDocument}
	}
	if len(w.RoutingRules) > 0 {
		document["RoutingRules"] = map[string]any{"RoutingRule": w.RoutingRules}
	}
	return fromS3("website", document)
}

func updateBucket(c call, id object.BucketID, in adminv2.BucketUpdate) (none adminv2.BucketInfo, _ error) {
	var rules setting.Lifecycle
	if b := c.s.ops.View().Bucket(id); b != nil {
		rules = b.Lifecycle
	}
	settings, err := parseSettings(in, rules)
	if err != nil {
		return none, err
	}
	r, err := c.s.ops.Buckets.Set(c.ctx, id, settings)
	if err == nil && in.DropSourceDenials {
		r, err = c.s.ops.Buckets.DropSourceDenials(c.ctx, id)
	}
	return changed(c, id, r, err)
}

// parseSettings finds the settings that an update is about: those that Garage has too
// have names of their own. there are the lifecycle rules that the bucket has.
func parseSettings(in adminv2.BucketUpdate, there setting.Lifecycle) (changes []setting.Change, err error) {
	set := func(name string, value any) {
		c, wrong := setting.Of(name, value)
		changes, err = append(changes, c), errors.Join(err, wrong)
	}
	if w := in.WebsiteAccess; w != nil {
		site, err := parseWebsite(*w)
		if err != nil {
			return nil, err
		}
		changes = append(changes, site)
	}
	switch {
	case len(in.LifecycleRules) > 0:
		rules, wrong := lifecycleFrom(in.LifecycleRules, there)
		changes, err = append(changes, rules), errors.Join(err, wrong)
	case in.LifecycleRules != nil:
		set("lifecycle", nil)
	}
	if in.CORSRules != nil {
		rules := make(setting.CORS, len(in.CORSRules))
		for i, r := range in.CORSRules {
			rules[i] = r.Rule()
		}
		set("cors", rules)
	}
	if q := in.Quotas; q != nil {
		set("maxBytes", q.MaxSize)
		set("maxObjects", q.MaxObjects)
	}
	for _, name := range slices.Sorted(maps.Keys(in.Settings)) {
		changes = append(changes, setting.Change{Name: name, Value: in.Settings[name]})
	}
	return changes, err
}

// parsePermissions validates a change of permissions, and returns its bucket.
func parsePermissions(c call, in adminv2.PermissionBatch) (object.BucketID, error) {
	id, err := parseBucket(in.BucketID)
	switch {
	case err != nil:
		return id, err
	case in.AccessKeyID == "":
		return id, invalid("accessKeyId is required")
	case in.Permissions == nil:
		return id, invalid("specify permissions, such as {\"read\": true}")
	case len(in.MoreAccessKeyIDs) > 0 && c.Query(withKeyPolicy.Name) == "true":
		return id, invalid("moreAccessKeyIds cannot be combined with " + withKeyPolicy.Name)
	case !in.Fits():
		return id, invalid("moreAccessKeyIds is too long: send several requests")
	}
	return id, nil
}

func allowBucketKey(c call, in adminv2.PermissionBatch) (none adminv2.BucketInfo, _ error) {
	id, err := parsePermissions(c, in)
	if err != nil {
		return none, err
	}
	r, err := c.s.ops.Buckets.Allow(c.ctx, id, in.AccessKeyID, catalog.Permission(*in.Permissions), in.MoreAccessKeyIDs...)
	return changed(c, id, r, err)
}

func denyBucketKey(c call, in adminv2.PermissionBatch) (none adminv2.BucketInfo, _ error) {
	id, err := parsePermissions(c, in)
	if err == nil && c.s.ops.View().Key(in.AccessKeyID) == nil {
		err = catalog.NoSuchKey(in.AccessKeyID)
	}
	if err != nil {
		return none, err
	}
	revoked := catalog.Permission(*in.Permissions)
	if c.Query(withKeyPolicy.Name) == "true" {
		if err := c.applied(c.s.ops.Keys.RevokeFolder(c.ctx, in.AccessKeyID, id, revoked)); err != nil {
			return none, err
		}
	}
	r, err := c.s.ops.Buckets.Deny(c.ctx, id, in.AccessKeyID, revoked, in.MoreAccessKeyIDs...)
	info, err := changed(c, id, r, err)
	if b, k := c.s.ops.View().Bucket(id), c.s.ops.View().Key(in.AccessKeyID); err == nil && b != nil && k != nil {
		// Counting the bucket may have used up the timeout.
		info.RemainingAccess, err = c.analyzer().Remaining(context.WithoutCancel(c.ctx), b, k, revoked)
	}
	return info, err
}

// parseAlias returns the bucket, the key (empty for a global alias) and the name. What is
// empty is not given: some clients send every field.
func parseAlias(a adminv2.AliasChange) (id object.BucketID, keyID, name string, err error) {
	if id, err = parseBucket(cmp.Or(a.BucketID, a.ID)); err != nil {
		return id, "", "", err
	}
	text := func(s *string) string { return *cmp.Or(s, new("")) }
	global, local, keyID := cmp.Or(text(a.GlobalAlias), text(a.Alias)), text(a.LocalAlias), text(a.AccessKeyID)
	switch {
	case global != "" && local == "":
		return id, "", global, nil
	case global == "" && local != "" && keyID != "":
		return id, keyID, local, nil
	}
	return id, "", "", invalid("specify either globalAlias, or localAlias and accessKeyId")
}

func addBucketAlias(c call, in adminv2.AliasChange) (none adminv2.BucketInfo, _ error) {
	id, keyID, name, err := parseAlias(in)
	if err != nil {
		return none, err
	}
	r, err := c.s.ops.Buckets.AddAlias(c.ctx, id, keyID, name)
	return changed(c, id, r, err)
}

func removeBucketAlias(c call, in adminv2.AliasChange) (none adminv2.BucketInfo, _ error) {
	id, keyID, name, err := parseAlias(in)
	if err != nil {
		return none, err
	}
	r, err := c.s.ops.Buckets.RemoveAlias(c.ctx, id, keyID, name)
	return changed(c, id, r, err)
}
