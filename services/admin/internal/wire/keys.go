package wire

import (
	"encoding/json"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// DescribeKey writes a key as it is at now.
func DescribeKey(v *control.View, k *catalog.Key, now time.Time, withSecret bool) adminv2.KeyInfo {
	info := adminv2.KeyInfo{
		AccessKeyID: k.ID, Name: k.Name, Created: k.Created, Expiration: k.Expires(now), Expired: k.Expired(now), Disabled: k.Disabled(),
		Parent: k.Parent, Permissions: adminv2.KeyPerm{CreateBucket: k.AllowCreateBucket}, Buckets: []adminv2.KeyInfoBucket{},
	}
	if k.Policy != nil {
		info.Policy = json.RawMessage(k.Policy.String())
	}
	if !k.Renewed.IsZero() {
		info.Renewed = &k.Renewed
	}
	if former := k.FormerAt(now); former != nil {
		info.OldSecretExpiration = &former.Until
	}
	if withSecret && !control.Unopened(k.Secret) {
		info.SecretAccessKey = &k.Secret
	}
	local := map[object.BucketID][]string{}
	for name, id := range k.Aliases {
		local[id] = append(local[id], name)
	}
	parts := v.Parts(k)
	for _, b := range v.Known(k) {
		slices.Sort(local[b.ID])
		described := adminv2.KeyInfoBucket{
			ID: adminv2.Bucket(b.ID), GlobalAliases: NonNil(v.GlobalAliases(b.ID)), LocalAliases: NonNil(local[b.ID]), Permissions: adminv2.BucketPerm(b.Keys[k.ID]),
			Prefixes: parts[b.ID], Within: within(k, parts[b.ID]),
		}
		if described.Permissions == (adminv2.BucketPerm{}) && local[b.ID] == nil && described.Prefixes != nil {
			info.PolicyBuckets = append(info.PolicyBuckets, described)
			continue
		}
		info.Buckets = append(info.Buckets, described)
	}
	return info
}

// within is what a key may do with a folder for which its policy was made; prefixes are those
// of the policy.
func within(k *catalog.Key, prefixes []string) *adminv2.BucketPerm {
	if len(prefixes) == 0 {
		return nil
	}
	if f, ok := k.Policy.Folder(); ok {
		return &adminv2.BucketPerm{Read: f.Read, Write: f.Write}
	}
	return nil
}

// DescribeToken writes a token as it is at now.
func DescribeToken(t *catalog.Token, now time.Time) adminv2.TokenInfo {
	return adminv2.TokenInfo{ID: &t.ID, Created: &t.Created, Name: t.Name, Expiration: t.Expiration, Expired: t.Expired(now), Scope: NonNil(t.Scope)}
}
