package garage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/remote"
)

// originNote holds the creation time of the Garage bucket that a bucket is paired with, which is all
// that S3 shows of its identity. idNote holds that bucket's id, if the admin token was given.
const originNote, idNote = "origin", "origin id"

// aliases lists the names of a bucket. The key of a global alias is empty.
func aliases(b *adminv2.BucketInfo) (all []adminv2.LocalAlias) {
	for _, name := range b.GlobalAliases {
		all = append(all, adminv2.LocalAlias{Alias: name})
	}
	for _, k := range b.Keys {
		for _, name := range k.BucketLocalAliases {
			all = append(all, adminv2.LocalAlias{AccessKeyID: k.AccessKeyID, Alias: name})
		}
	}
	return all
}

// Name returns a name for reports that no other bucket has.
func Name(b *adminv2.BucketInfo) string {
	if all := aliases(b); len(all) > 0 {
		return strings.TrimPrefix(all[0].AccessKeyID+":"+all[0].Alias, ":")
	}
	return string(b.ID)
}

// Pair finds or creates the bucket of Hangar that belongs to a bucket of Garage, records the pair,
// and lets the import's keys use both. Without the admin token, the source has only one alias and
// its creation time.
func (g *Import) Pair(ctx context.Context, source *adminv2.BucketInfo) (b *migrate.NotedBucket, err error) {
	origin := source.Created.UTC().Format(time.RFC3339Nano)
	names := aliases(source)
	b = g.Hangar.Find(func(b *migrate.NotedBucket) bool {
		if id := b.Notes.Get(idNote); id != "" && source.ID != "" {
			return id == string(source.ID)
		}
		return b.Notes.Get(originNote) == origin && slices.ContainsFunc(aliases(&b.BucketInfo), func(ours adminv2.LocalAlias) bool {
			return slices.ContainsFunc(names, func(theirs adminv2.LocalAlias) bool { return theirs.Alias == ours.Alias })
		})
	})

	known := b != nil
	if !known {
		if b, err = g.findOrCreate(ctx, names); err != nil {
			return nil, err
		}
	}

	err = g.Claim(ctx, b.ID)
	if err == nil && source.ID != "" { // only an owner may read the website and CORS settings
		err = explain(allow(ctx, g.Garage, source.ID, g.From.KeyID, adminv2.BucketPermChange{Read: true, Owner: true}))
	}
	if err == nil && !known {
		err = g.checkUnused(ctx, source, b)
	}
	if err != nil {
		return nil, err
	}
	return b, b.Notes.SetAll(ctx, map[string]string{originNote: origin, idNote: cmp.Or(string(source.ID), b.Notes.Get(idNote))})
}

// findOrCreate returns a bucket that has one of the aliases.
func (g *Import) findOrCreate(ctx context.Context, names []adminv2.LocalAlias) (*migrate.NotedBucket, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(a adminv2.LocalAlias) bool { return a.AccessKeyID != "" && !g.imported[a.AccessKeyID] })
	b := g.Hangar.Find(func(b *migrate.NotedBucket) bool {
		return slices.ContainsFunc(aliases(&b.BucketInfo), func(a adminv2.LocalAlias) bool { return slices.Contains(names, a) })
	})
	var in adminv2.NewBucket

	switch {
	case b != nil:
		return b, nil
	case g.Back:
		return nil, errors.New("there is no such bucket in Hangar")
	case len(names) == 0:
	case names[0].AccessKeyID == "":
		in.GlobalAlias = &names[0].Alias
	default:
		in.LocalAlias = &adminv2.NewBucketAlias{AccessKeyID: names[0].AccessKeyID, Alias: names[0].Alias}
	}

	made, err := adminclient.CreateBucket(in).Fetch(ctx, g.Hangar.API)
	if err != nil {
		return nil, err
	}
	return g.Hangar.AddBucket(adminv2.ApplyBucket{Info: made}), nil
}

// checkUnused refuses a new pair that would mix the data of two buckets.
func (g *Import) checkUnused(ctx context.Context, source *adminv2.BucketInfo, b *migrate.NotedBucket) error {
	if b.Notes.Get(originNote) != "" && (!g.Back || !g.Merge) {
		return errors.New("the bucket of this name in Hangar belongs to another bucket of Garage, so nothing was copied. " +
			"With --garage-admin, names that are local to a key stay apart; otherwise rename Hangar's bucket with hangar bucket alias and unalias")
	}
	store, name := g.To, string(b.ID)
	if g.Back {
		store = g.From
		name = Name(source)
	}
	target, err := store.Open(name)
	if err != nil {
		return err
	}
	defer target.Close()
	var counted adminv2.BucketInfo
	objects, err := target.Pages(remote.Query{FirstPage: 1, Versions: !g.Back}).Next(ctx)
	if err == nil && !g.Back {
		counted, err = adminclient.GetBucketInfo.With("id", name).Fetch(ctx, g.Hangar.API)
	}
	if err != nil || g.Merge || len(objects) == 0 && counted.K2VItems == 0 {
		return err
	}

	imported, err := g.wasImported(ctx, source, b)
	if err != nil || imported {
		return err
	}
	return errors.New("the target has a bucket of this name with data of unknown origin, so nothing was copied. If both are the same bucket, pass --merge")
}

// wasImported recognizes an import by release 1.0, which recorded no pairs: at least half of a sample
// of objects have the same key, content and modification time in both buckets.
func (g *Import) wasImported(ctx context.Context, source *adminv2.BucketInfo, b *migrate.NotedBucket) (bool, error) {
	originals, err := firstObjects(ctx, g.From, cmp.Or(string(source.ID), Name(source)))
	if err != nil {
		return false, err
	}
	copies, err := firstObjects(ctx, g.To, string(b.ID))
	if err != nil {
		return false, err
	}

	same := 0
	for key, original := range originals {
		if copied, ok := copies[key]; ok && original.SameContent(&copied) {
			same++
		}
	}
	return same > 0 && 2*same >= min(len(originals), len(copies)), nil
}

// firstObjects returns the non-empty objects on the first page of a bucket's listing, by key.
func firstObjects(ctx context.Context, store migrate.Store, name string) (map[string]remote.Version, error) {
	bucket, err := store.Open(name)
	if err != nil {
		return nil, err
	}
	defer bucket.Close()

	page, err := bucket.Pages(remote.Query{}).Next(ctx)
	objects := map[string]remote.Version{}
	for _, o := range page {
		if o.Size > 0 {
			objects[o.Key] = o
		}
	}
	return objects, err
}

// ignoredACLs is the part that lets uploads name an ACL such as public-read, which Garage ignores.
const ignoredACLs = "ignored ACLs"

func bucketParts(b *adminv2.BucketInfo) parts {
	p := parts{}
	if b.Settings.Location != "" {
		p["setting location"] = strconv.Quote(string(b.Settings.Location))
	}

	p.flag(ignoredACLs, b.Settings.Ownership.HasACLs())
	for _, a := range aliases(b) {
		p.flag(strings.TrimSuffix("alias "+a.Alias+" for "+a.AccessKeyID, " for "), true)
	}

	for _, k := range b.Keys {
		p.flag("permission read for "+k.AccessKeyID, k.Permissions.Read)
		p.flag("permission write for "+k.AccessKeyID, k.Permissions.Write)
		p.flag("permission owner for "+k.AccessKeyID, k.Permissions.Owner)
	}

	for name, limit := range map[string]*int64{"maxBytes": b.Quotas.MaxSize, "maxObjects": b.Quotas.MaxObjects} {
		if limit != nil {
			p["setting "+name] = strconv.FormatInt(*limit, 10)
		}
	}
	return p
}

// Finish imports the K2V items, aliases, permissions and quotas of a bucket. It follows the copy of
// the objects, which a quota could refuse.
func (g *Import) Finish(ctx context.Context, source *adminv2.BucketInfo, b *migrate.NotedBucket, result *migrate.Copied) {
	if source.ID == "" && b.Notes.Get(idNote) != "" { // without the token, all would seem revoked
		return
	}
	if g.FromK2V != "" {
		if err := g.copyItems(ctx, source, b); err != nil {
			result.Record(migrate.SettingUnread, "K2V items", err.Error())
		}
	}
	if source.ID != "" && g.From.Region != g.To.Region {
		source.Settings.Location = setting.Location(g.From.Region)
	}

	want := bucketParts(source)
	want.flag(ignoredACLs, true)
	g.reconcile(ctx, b.Notes, want, bucketParts(&b.BucketInfo), result.Record, func(part, value string) error { return g.setPart(ctx, b, part, value) })
}

// setPart changes one of bucketParts in Hangar.
func (g *Import) setPart(ctx context.Context, b *migrate.NotedBucket, part, value string) error {
	kind, rest, _ := strings.Cut(part, " ")
	name, key, _ := strings.Cut(rest, " for ")
	id, add := string(b.ID), value != ""
	if add && key != "" && !g.imported[key] {
		return conflictError("the key was not imported")
	}

	switch kind {
	case "alias":
		change := adminv2.AliasChange{BucketID: id, GlobalAlias: &name}
		if key != "" {
			change = adminv2.AliasChange{BucketID: id, LocalAlias: &name, AccessKeyID: &key}
		}
		if add {
			return adminclient.AddBucketAlias(change).Send(ctx, g.Hangar.API)
		}
		return adminclient.RemoveBucketAlias(change).Send(ctx, g.Hangar.API)
	case "permission":
		change := adminclient.Permissions(b.ID, key, adminv2.BucketPermChange{Read: name == "read", Write: name == "write", Owner: name == "owner"})
		if add {
			return adminclient.AllowBucketKey(change).Send(ctx, g.Hangar.API)
		}
		return adminclient.DenyBucketKey(change).Send(ctx, g.Hangar.API)
	case "setting":
		return adminclient.UpdateBucket(adminv2.BucketUpdate{Settings: adminv2.SettingsUpdate{name: json.RawMessage(cmp.Or(value, "null"))}}).With("id", id).Send(ctx, g.Hangar.API)
	}

	if b.Settings.PublicAccessBlock != nil {
		return conflictError("the bucket has a public access block of its own")
	}
	update := adminv2.SettingsUpdate{}
	for _, change := range setting.IgnoredLists() {
		update[change.Name] = change.Value
	}
	return adminclient.UpdateBucket(adminv2.BucketUpdate{Settings: update}).With("id", id).Send(ctx, g.Hangar.API)
}

func allow(ctx context.Context, api *adminclient.Client, bucket adminv2.BucketID, key string, p adminv2.BucketPermChange) error {
	return adminclient.AllowBucketKey(adminclient.Permissions(bucket, key, p)).Send(ctx, api)
}
