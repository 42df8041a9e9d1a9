package access

import (
	"errors"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// UserOfMinIO reports whether the access key k, which may be nil, is the root user or has MinIO
// policies attached. Where MinIO and AWS respond differently, a MinIO user gets MinIO's response.
func UserOfMinIO(k *catalog.Key) bool { return k != nil && (k.IsOwner() || k.Policy.MinIO()) }

// setDenyScope prepares a request for a bucket policy. Service accounts and temporary credentials of
// the root user count as the root user unless a policy limits them: they could delete the bucket policy.
func setDenyScope(r *policy.Request, scope policy.DenyScope, k *catalog.Key, limit *policy.Document) {
	r.DenyScope = scope
	r.Root = k != nil && k.IsOwner() && limit == nil
}

// MinIO reports whether a MinIO policy applies to the caller: either an attached policy, or the
// session policy of a service account or of temporary credentials.
func (a *Admission) MinIO() bool {
	return a.key != nil && (a.key.Policy.MinIO() || a.who.Limit.MinIO())
}

// ListsAll reports whether the caller may see all buckets, which is the meaning of
// s3:ListAllMyBuckets in MinIO.
func (a *Admission) ListsAll(facts func(key string) []string) bool {
	r := policy.Request{Action: "s3:ListAllMyBuckets", Principal: a.key.ID, Facts: facts}
	allowed := a.key.IsOwner() || a.key.Policy.MinIO() && a.key.Policy.Judge(&r) == policy.Allowed
	return allowed && (a.who.Limit == nil || a.who.Limit.Judge(&r) == policy.Allowed)
}

// MayAlone is like Admission.May for the bucket b, but ignores the bucket's policy and ACL.
func (a *Admission) MayAlone(b *catalog.Bucket, ask Ask) bool {
	private := *b
	private.Policy, private.ACL = nil, nil
	return !decide(a.view, &private, a.key, a.who.Limit, &ask).refused()
}

// hidesMissing reports whether MinIO would deny a request before checking that the bucket exists.
func hidesMissing(k *catalog.Key, limit *policy.Document, ask *Ask) bool {
	if k == nil || ask.Each {
		return false
	}

	act := ask.firstAct()
	return act.evaluate(func(facts func(string) []string) refusal {
		r := policy.Request{Action: ask.Action, MinIOAction: ask.MinIOAction, Principal: k.ID, Buckets: []string{ask.Bucket}, Key: ask.Key, Facts: facts}
		refuses := func(d *policy.Document) bool { return d.MinIO() && d.Judge(&r) != policy.Allowed }
		if !k.AllowCreateBucket && refuses(k.Policy) || refuses(limit) {
			return refusal{cause: notGranted}
		}
		return refusal{}
	}).refused()
}

// AlwaysDenies reports whether an action on an object is denied regardless of conditions and of the
// object's ACL. It reads no object, and gives no permission.
func (a *Admission) AlwaysDenies(bucket, key, action string, need Need) bool {
	conditional := false
	facts := func(string) []string {
		conditional = true
		return nil
	}

	// Without a.seen, which must not cache the results of these empty facts.
	ask := Ask{Bucket: bucket, Key: key, Action: action, Need: need, Facts: facts, Listed: need == Read}
	_, err := Bucket(a.view, a.key, a.who.Limit, &ask)
	return fault.Is(err, fault.Denied) && !conditional
}

// ExplicitlyDenies reports whether a Deny statement refuses a request. It gives no permission.
func (a *Admission) ExplicitlyDenies(ask Ask) bool {
	_, err := Bucket(a.view, a.key, a.who.Limit, &ask)
	denial, ok := errors.AsType[*Denial](err)
	return ok && denial.Rule != Rule{}
}
