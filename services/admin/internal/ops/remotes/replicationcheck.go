package remotes

import (
	"context"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

func addressOf(r *catalog.Remote) remote.Address {
	return remote.Address{Endpoint: r.Endpoint, Name: r.Bucket, Region: r.Region, KeyID: r.KeyID, Secret: r.Secret, Authority: r.Authority}
}

// CheckedRemoteStatus is like RemoteStatus, but also checks before the deadline that an idle
// replication target is still the same bucket. Gateways do not contact a target while its queue is
// empty. If the target bucket was replaced, CheckedRemoteStatus requests a full comparison and
// reports the comparison as pending.
func (o *Ops) CheckedRemoteStatus(ctx context.Context, b *catalog.Bucket, r *catalog.Remote, deadline time.Time) (replication.Status, error) {
	s, err := o.RemoteStatus(ctx, b, r)
	idle := !s.Pending && s.Problem == "" && s.Waiting.Changes == 0 && len(b.RulesFor(r.ID)) > 0 && !o.View().Cluster.BucketInStandby(b.ID)
	if err != nil || !idle || !o.targetReplaced(ctx, r, s.Target, deadline) {
		return s, err
	}
	s.Pending = true
	_, err = o.CompareRemote(ctx, b.ID, adminv2.ReplicationTargetName{Name: r.ID})
	return s, err
}

// targetReplaced reports whether a target's bucket is known to be deleted, or to differ from the
// given identity. It returns false if the target does not respond.
func (o *Ops) targetReplaced(ctx context.Context, r *catalog.Remote, was replication.Identity, deadline time.Time) bool {
	if o.View().CheckSecret(r.Secret) != nil {
		return false
	}
	target, err := remote.Open(addressOf(r))
	if err != nil {
		return false
	}
	defer target.Close()
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	now, err := target.Identity(ctx)
	return remote.Wiped(err) || err == nil && replication.ParseIdentity(now).Replaces(was)
}

// RecordIdentity copies the identity that gateways last saw at a replication target into the source
// bucket's record. The recorded identity is reported to other stores that replicate to the source
// bucket.
func (o *Ops) RecordIdentity(ctx context.Context, b *catalog.Bucket, r *catalog.Remote, s *replication.Status) error {
	if s.Target == "" || string(s.Target) == r.Identity {
		return nil
	}
	_, _, err := o.Store.UpdateBucket(ctx, b.ID, func(b *catalog.Bucket) error {
		stored, err := findRemote(b, r.ID)
		if err == nil {
			stored.Identity = string(s.Target)
		}
		return err
	})
	return err
}

// bucketsSharingTarget returns the names of the other buckets that replicate overlapping key
// prefixes to the target r of b.
func (o *Ops) bucketsSharingTarget(b *catalog.Bucket, r *catalog.Remote) (names []string) {
	overlaps := func(theirs setting.ReplicationRule) bool {
		return slices.ContainsFunc(b.RulesFor(r.ID), func(ours setting.ReplicationRule) bool {
			return strings.HasPrefix(ours.Prefix, theirs.Prefix) || strings.HasPrefix(theirs.Prefix, ours.Prefix)
		})
	}

	v := o.View()
	for _, other := range v.Replicated() {
		shares := func(to catalog.Remote) bool {
			same := to.URL() == r.URL() || to.Identity == r.Identity && r.Identity != string(replication.Foreign)
			return same && slices.ContainsFunc(other.RulesFor(to.ID), overlaps)
		}
		if other.ID != b.ID && slices.ContainsFunc(other.Remotes, shares) {
			names = append(names, v.BucketLabel(other.ID))
		}
	}
	return names
}
