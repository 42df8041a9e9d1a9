package access

import (
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

const bypassGovernance = "s3:BypassGovernanceRetention"

// ReservedForOwners reports whether the protected history of b keeps an action from all but the
// bucket's owners, whatever policies allow. These actions remove versions, or lock them without a
// bound. The gateway checks the length of a retention itself.
func ReservedForOwners(b *catalog.Bucket, action string) bool {
	if b.ProtectedHistory == nil {
		return false
	}

	switch action {
	case "s3:DeleteObjectVersion", "s3:PutLifecycleConfiguration", "s3:PutObjectLegalHold", "s3:PutBucketObjectLockConfiguration", bypassGovernance:
		return true
	}
	return false
}

// decideProtected refuses a reserved action unless the caller is an owner. Credentials that derive
// from an owner may change versions only if their own policy lets them bypass governance retention.
func decideProtected(v Directory, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, ask *Ask, act *Act, names []string) refusal {
	switch {
	case !ReservedForOwners(b, act.Action):
		return refusal{}
	case k == nil || !permits(v, b, k, Lift):
		return refusal{cause: historyProtected}
	case limit == nil || act.Need == Own:
		return refusal{}
	}

	return act.evaluate(func(facts func(string) []string) refusal {
		r := policyRequest(b, k, ask, &Act{Action: bypassGovernance, Key: act.Key, Facts: facts}, names)
		if applyLimit(limit, &r).refused() {
			return refusal{cause: historyProtected}
		}
		return refusal{}
	})
}
