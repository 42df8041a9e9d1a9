package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// store is a snapshot of a cluster's buckets and access keys, with indexes.
type store struct {
	adminv2.ApplyState
	revision    string
	keys        map[string]*adminv2.ApplyKey    // by id
	keysByName  map[string][]string             // ids by display name
	buckets     map[string]*adminv2.ApplyBucket // by global name
	bucketsByID map[adminv2.BucketID]*adminv2.ApplyBucket
}

// readStore reads a snapshot of the buckets and access keys. The server also compares the given
// secrets with the stored secrets.
func readStore(ctx context.Context, api *adminclient.Client, credentials []adminv2.Credential) (*store, error) {
	a, err := api.Call(ctx, adminclient.GetApplyState(adminv2.ApplyStateRequest{Credentials: credentials}).Request)
	if err != nil {
		return nil, err
	}

	s := &store{
		revision: a.Revision, keys: map[string]*adminv2.ApplyKey{}, keysByName: map[string][]string{},
		buckets: map[string]*adminv2.ApplyBucket{}, bucketsByID: map[adminv2.BucketID]*adminv2.ApplyBucket{},
	}
	if err := a.Decode(&s.ApplyState); err != nil {
		return nil, err
	}

	for i := range s.Keys {
		k := &s.Keys[i]
		s.keys[k.Info.AccessKeyID] = k
		s.keysByName[k.Info.Name] = append(s.keysByName[k.Info.Name], k.Info.AccessKeyID)
	}

	for i := range s.Buckets {
		b := &s.Buckets[i]
		slices.Sort(b.Info.GlobalAliases)
		s.bucketsByID[b.Info.ID] = b
		for _, name := range b.Info.GlobalAliases {
			s.buckets[name] = b
		}
	}
	return s, nil
}

// idAdvice tells the user which id to write in place of a key's name, which must exist. It recommends
// no id if several keys have the name.
func (s *store) idAdvice(name string) string {
	ids := s.keysByName[name]
	if len(ids) > 1 {
		return fmt.Sprintf("write its id (%d keys have this name: see hangar key list)", len(ids))
	}
	return "write its id, " + ids[0]
}

// bucketByID returns the bucket with the given id, in short or long form, or nil if there is no
// such bucket.
func (s *store) bucketByID(text string) *adminv2.ApplyBucket {
	id, err := object.ParseBucketID(text)
	if err != nil {
		return nil
	}
	return s.bucketsByID[adminv2.Bucket(id)]
}

// nameOf returns the global name by which a file refers to a bucket. In order of priority, the
// result is the given preferred name if the bucket has it, the name in the bucket's policy, or the
// bucket's first name. The result is empty if the bucket has no global name.
func nameOf(b *adminv2.ApplyBucket, preferred string) string {
	if b == nil || len(b.Info.GlobalAliases) == 0 {
		return ""
	}
	for _, name := range []string{preferred, policyBucket(b.Info.Settings.Policy)} {
		if slices.Contains(b.Info.GlobalAliases, name) {
			return name
		}
	}
	return b.Info.GlobalAliases[0]
}

func policyBucket(d *policy.Document) string {
	if d == nil {
		return ""
	}
	return d.Bucket()
}

// describeKey returns the declaration of an existing access key. If the key is limited to a folder
// of a bucket that has the name folderBucket, the declaration uses that name. A policy that was
// attached with mc admin is left out.
func (s *store) describeKey(k *adminv2.ApplyKey, folderBucket string) (*applyfile.Key, error) {
	out := &applyfile.Key{Expires: k.Info.Expiration}
	if k.Info.Name != k.Info.AccessKeyID {
		out.Name = &k.Info.Name
	}
	if k.Info.Permissions.CreateBucket {
		out.CreateBuckets = new(true)
	}
	if len(k.Info.Policy) == 0 || k.Attached || k.Info.Parent != "" {
		return out, nil
	}

	for _, b := range slices.Concat(k.Info.Buckets, k.Info.PolicyBuckets) {
		if name := nameOf(s.bucketByID(string(b.ID)), folderBucket); b.Within != nil && name != "" {
			out.Folder = &applyfile.Folder{Bucket: name, Prefix: b.Prefixes[0], Read: b.Within.Read, Write: b.Within.Write}
			return out, nil
		}
	}

	var err error
	out.Policy, err = policy.ForKey(k.Info.Policy)
	return out, err
}

// describeBucket returns the declaration of an existing bucket under the given name. If the
// bucket's access logs go to a bucket that has the name logBucket, the declaration uses that name.
func (s *store) describeBucket(b *adminv2.ApplyBucket, name, logBucket string) (_ *applyfile.Bucket, err error) {
	out := &applyfile.Bucket{
		Aliases:     slices.DeleteFunc(slices.Clone(b.Info.GlobalAliases), func(alias string) bool { return alias == name }),
		Permissions: map[string][]applyfile.Permission{}, LocalAliases: map[string][]string{},
		Settings: b.Info.Settings, Replication: map[string]*applyfile.Target{}, Groups: s.groupsOf(b.Info.ID),
	}

	for _, k := range b.Info.Keys {
		if list := applyfile.Permissions(k.Permissions); len(list) > 0 {
			out.Permissions[k.AccessKeyID] = list
		}
		if len(k.BucketLocalAliases) > 0 {
			out.LocalAliases[k.AccessKeyID] = slices.Sorted(slices.Values(k.BucketLocalAliases))
		}
	}

	for _, t := range b.Targets {
		target := &applyfile.Target{URL: t.Info.URL, Region: t.Info.Region, AccessKeyID: t.Info.AccessKeyID, CA: t.Authority, Rules: t.Info.Rules}
		if send := t.Info.Limit.Send; send.BitsPerSecond != nil || len(send.Hours) > 0 {
			target.SetLine(t.Info.Limit)
		}
		if t.Info.AcceptPlaintext {
			target.AcceptPlaintext = new(true)
		}
		out.Replication[t.Info.Name] = target
	}

	if out.Logging != nil && out.Logging.BucketID != "" {
		logging := *out.Logging
		// Logging to a deleted bucket has no effect, even if a new bucket has the same name.
		logging.Bucket, out.Logging = nameOf(s.bucketByID(logging.BucketID), logBucket), &logging
		if logging.Bucket == "" {
			out.Logging = nil
		}
	}

	if old := policyBucket(out.Policy); old != "" && old != name {
		const arn = `"arn:aws:s3:::`
		text := strings.NewReplacer(arn+old+`"`, arn+name+`"`, arn+old+"/", arn+name+"/").Replace(out.Policy.String())
		out.Policy, err = policy.ForBucket([]byte(text), name)
	}
	return out, err
}
