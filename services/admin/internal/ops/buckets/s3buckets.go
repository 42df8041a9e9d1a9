package buckets

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// propagationTimeout is how long an S3 request that changes a bucket setting keeps waiting for
// other processes after BarrierTimeout. propagationTimeout is longer than a failover from a hung
// NATS server.
const propagationTimeout = 8 * time.Second

// S3Buckets implements the bucket operations that gateways forward to the admin service.
type S3Buckets struct{ *Ops }

var _ adminapi.Buckets = S3Buckets{}

// Create implements adminapi.Buckets.
func (s S3Buckets) Create(ctx context.Context, keyID, name string, settings ...setting.Change) (object.BucketID, error) {
	k, err := s.Store.Key(ctx, keyID)
	if err != nil {
		return object.BucketID{}, err
	}
	if !access.MayCreateBucket(k, name) || k.Expired(s.Now()) {
		return object.BucketID{}, fault.New(fault.Denied, "key %s may not create buckets", keyID)
	}
	if err := s.localNameFree(ctx, keyID, name); err != nil {
		return object.BucketID{}, err
	}

	in := control.NewBucket{Name: name}
	if k.AllowCreateBucket { // other keys get access only through their policies, so that their access ends when the policies change
		in.Keys = map[string]catalog.Permission{keyID: catalog.AllPermissions}
	}

	in.Keys = s.ownedToo(in.Keys)
	if err := validateSettings(settings); err != nil {
		return object.BucketID{}, err
	}
	if err := in.Settings.Apply(settings...); err != nil {
		return object.BucketID{}, err
	}

	b, rev, err := s.Store.CreateBucket(ctx, in)
	if _, err := s.Propagate(ctx, rev, err); err != nil {
		return object.BucketID{}, err
	}
	return b.ID, nil
}

// Delete implements adminapi.Buckets.
func (s S3Buckets) Delete(ctx context.Context, keyID string, id object.BucketID) error {
	k, err := s.Store.Key(ctx, keyID)
	if err != nil {
		return err
	}
	b, _, err := s.Store.Bucket(ctx, id)
	if err != nil {
		return err
	}
	if !s.owns(k, b, "s3:DeleteBucket") {
		return fault.New(fault.Denied, "key %s does not own the bucket", keyID)
	}
	_, err = s.DeleteBucket(ctx, id)
	return err
}

// Set implements adminapi.Buckets.
func (s S3Buckets) Set(ctx context.Context, keyID string, id object.BucketID, settings ...setting.Change) error {
	if len(settings) == 1 && settings[0].Name == adminapi.DecideLeadingSlash {
		return s.decideLeadingSlash(ctx, id)
	}

	k, err := s.Store.Key(ctx, keyID)
	if err != nil {
		return err
	}
	if err := s.Notifications.CheckTargets(ctx, settings); err != nil {
		return err
	}

	r, err := s.Configure(ctx, id, settings, func(b *catalog.Bucket) error {
		if !s.owns(k, b, actionsOf(settings)...) {
			return fault.New(fault.Denied, "key %s does not own the bucket", keyID)
		}
		return nil
	})
	if err != nil || r.Everywhere {
		return err
	}
	return s.awaitPropagation(ctx, r.Revision)
}

// owns reports whether an access key may change a bucket: the key owns the bucket, or the key's
// attached policies allow all of the given actions.
func (s S3Buckets) owns(k *catalog.Key, b *catalog.Bucket, actions ...string) bool {
	switch {
	case k.Expired(s.Now()):
		return false
	case b.Keys[k.ID].Owner:
		return true
	}
	names := append(s.View().GlobalAliases(b.ID), b.ID.String(), b.ID.Long())
	return len(actions) > 0 && !slices.ContainsFunc(actions, func(action string) bool {
		return !k.Confirms(names, action) || access.ReservedForOwners(b, action)
	})
}

// settingActions maps each bucket setting to the policy actions for changing it and for removing
// it.
var settingActions = map[string][2]string{
	"acl":               {"s3:PutBucketAcl", "s3:PutBucketAcl"},
	"cors":              {"s3:PutBucketCORS", "s3:PutBucketCORS"},
	"acceleration":      {"s3:PutAccelerateConfiguration", "s3:PutAccelerateConfiguration"},
	"denyScope":         {"s3:PutBucketPolicy", ""},
	"encryption":        {"s3:PutEncryptionConfiguration", "s3:PutEncryptionConfiguration"},
	"mfaDelete":         {"s3:PutBucketVersioning", "s3:PutBucketVersioning"},
	"notifications":     {"s3:PutBucketNotification", "s3:PutBucketNotification"},
	"lifecycle":         {"s3:PutLifecycleConfiguration", "s3:PutLifecycleConfiguration"},
	"logging":           {"s3:PutBucketLogging", "s3:PutBucketLogging"},
	"objectLock":        {"s3:PutBucketObjectLockConfiguration", "s3:PutBucketObjectLockConfiguration"},
	"ownership":         {"s3:PutBucketOwnershipControls", "s3:PutBucketOwnershipControls"},
	"policy":            {"s3:PutBucketPolicy", "s3:DeleteBucketPolicy"},
	"publicAccessBlock": {"s3:PutBucketPublicAccessBlock", "s3:PutBucketPublicAccessBlock"},
	"replication":       {"s3:PutReplicationConfiguration", "s3:PutReplicationConfiguration"},
	"tags":              {"s3:PutBucketTagging", "s3:PutBucketTagging"},
	"versioning":        {"s3:PutBucketVersioning", "s3:PutBucketVersioning"},
	"website":           {"s3:PutBucketWebsite", "s3:DeleteBucketWebsite"},
}

// actionsOf returns the policy actions that the setting changes need. Settings that only owners may
// change map to the empty action, which no policy allows.
func actionsOf(settings []setting.Change) (actions []string) {
	for _, c := range settings {
		names := settingActions[c.Name]
		if len(c.Value) == 0 || string(c.Value) == "null" {
			actions = append(actions, names[1])
			continue
		}
		actions = append(actions, names[0])
	}
	return actions
}

// awaitPropagation waits until all processes have applied a change. S3 has no response for a change
// that is stored but not yet effective, and a revoked permission would still work. On timeout,
// awaitPropagation therefore returns Indeterminate, which makes clients retry.
func (s S3Buckets) awaitPropagation(ctx context.Context, rev catalog.Revision) error {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	return fault.Wrap(fault.Indeterminate, s.Enforce(ctx, rev), "the setting is saved, but may not have taken effect everywhere yet")
}
