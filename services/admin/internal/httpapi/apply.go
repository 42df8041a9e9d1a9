package httpapi

import (
	"crypto/subtle"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

const tagApply = "Apply"

// applyOperations returns the Admin API operations that were added for `hangar apply` and `hangar import`.
func applyOperations() []operation {
	return []operation{
		synced(unaudited(large(write("GetApplyState", tagApply, "All buckets and access keys at one moment, and whether their secrets equal the given ones. An extension.", getApplyState)))),
		write("MarkApplied", tagApply, "Records which parts of a bucket or an access key hangar apply has created. An extension.", markApplied),
		unaudited(write("ReadImportLog", tagApply, "A page of the log in which hangar import keeps the state of a bucket's objects. An extension.", readImportLog)),
		unaudited(slow(largeChecked(write("UpdateImportLog", tagApply, "Appends to the log of an import, or deletes its oldest segments. An extension.", updateImportLog)))),
		write("SetKeySecret", tagKey, "Replaces the secret of an access key with a given one, or creates the key. An extension.", setKeySecret),
	}
}

// givenSecrets are the secrets of a request, by target URL and access key id.
type givenSecrets map[[2]string]string

func (g givenSecrets) match(url, keyID, stored string) adminv2.SecretMatch {
	given, ok := g[[2]string{url, keyID}]
	switch {
	case !ok:
		return ""
	case control.Unopened(stored):
		return adminv2.SecretUnreadable
	case subtle.ConstantTimeCompare([]byte(given), []byte(stored)) == 1:
		return adminv2.SecretSame
	}
	return adminv2.SecretDifferent
}

func (g givenSecrets) matchKey(v *control.View, k *catalog.Key) adminv2.SecretMatch {
	match := g.match("", k.ID, k.Secret)
	if match == adminv2.SecretDifferent && v.Defaults.WasRevoked(k.ID, g[[2]string{"", k.ID}]) {
		return adminv2.SecretRevoked
	}
	return match
}

// revokedKeys returns the ids of the keys that were deleted by hand, and of the missing keys whose given
// secret was revoked by hand.
func revokedKeys(v *control.View, given []adminv2.Credential) []string {
	ids := slices.Clone(v.Defaults.Revoked)
	for _, c := range given {
		if c.URL == "" && v.Key(c.AccessKeyID) == nil && !slices.Contains(ids, c.AccessKeyID) && v.Defaults.WasRevoked(c.AccessKeyID, c.SecretAccessKey) {
			ids = append(ids, c.AccessKeyID)
		}
	}
	return ids
}

func getApplyState(c call, in adminv2.ApplyStateRequest) (none adminv2.ApplyState, _ error) {
	s, err := c.s.ops.Setup.ApplySnapshot(c.ctx)
	if err != nil {
		return none, err
	}

	given := givenSecrets{}
	for _, cred := range in.Credentials {
		given[[2]string{cred.URL, cred.AccessKeyID}] = cred.SecretAccessKey
	}

	out := adminv2.ApplyState{Buckets: []adminv2.ApplyBucket{}, Keys: []adminv2.ApplyKey{}, EventTargets: s.EventTargets, HasRootKey: s.HasRootKey}
	out.ClusterID = s.View.Cluster.ID
	out.RevokedKeys = revokedKeys(s.View, in.Credentials)
	out.Grants = iam.Grants(s.View)
	for _, k := range s.View.Keys() {
		out.Keys = append(out.Keys, adminv2.ApplyKey{
			Info: wire.DescribeKey(s.View, k, c.s.ops.Now(), false), Secret: given.matchKey(s.View, k), Applied: k.Applied,
			Default: slices.Contains(s.View.Defaults.Keys, k.ID), Owner: k.IsOwner(), Attached: k.Governed() || k.Person() != nil,
		})
	}

	for _, b := range s.View.Buckets() {
		bucket := adminv2.ApplyBucket{Info: wire.DescribeBucket(s.View, b), Applied: b.Applied}
		for i := range b.Remotes {
			r := &b.Remotes[i]
			info := wire.DescribeRemote(s.View, b, r)
			info.Rules = slices.DeleteFunc(append(setting.Replication{}, b.Replication...), func(rule setting.ReplicationRule) bool {
				return b.Destination(rule.Destination) != r
			})
			bucket.Targets = append(bucket.Targets, adminv2.ApplyTarget{Info: info, Authority: r.Authority, Secret: given.match(r.URL(), r.KeyID, r.Secret)})
		}
		out.Buckets = append(out.Buckets, bucket)
	}
	return out, nil
}

func markApplied(c call, in adminv2.AppliedChange) (done adminv2.Done, _ error) {
	if in.File == "" || (in.BucketID == "") == (in.AccessKeyID == "") {
		return done, invalid("specify file, and either bucketId or accessKeyId")
	}
	if err := c.s.ops.Machines.CheckControl(c.ctx, c.Context().Time()); err != nil {
		return done, err
	}
	if in.AccessKeyID != "" {
		return done, c.s.ops.Setup.MarkKey(c.ctx, in.AccessKeyID, in)
	}

	id, err := parseBucket(in.BucketID)
	if err != nil {
		return done, err
	}
	return done, c.s.ops.Setup.MarkBucket(c.ctx, id, in)
}

func setKeySecret(c call, in adminv2.KeySecret) (done adminv2.Done, _ error) {
	if err := catalog.ValidSecret(in.SecretAccessKey); err != nil {
		return done, err
	}
	set := c.s.ops.Setup.SetSecret
	if in.Create {
		set = c.s.ops.Setup.CreateChosenKey
	}
	return done, c.applied(set(c.ctx, in.AccessKeyID, in.SecretAccessKey))
}
