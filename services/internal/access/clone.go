package access

import (
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// decideBySources refuses to read from a clone what its sources deny.
func decideBySources(v Directory, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, ask *Ask, act *Act) refusal {
	if len(b.Sources) == 0 || act.Need != Read || ask.Each {
		return refusal{}
	}

	return act.evaluate(func(facts func(string) []string) refusal {
		for i, source := range b.Sources {
			r := sourceRequest(v, source, k, ask, act)
			r.Facts = facts
			setDenyScope(&r, source.DenyScope, k, limit)

			verdict := judge(source.Policy, &r)
			if k != nil {
				verdict = verdict.And(judge(k.Policy, &r))
			}
			if verdict == policy.Denied || judge(limit, &r) == policy.Denied {
				return refusal{cause: sourceDenies}
			}
			if i == 0 && b.LimitsOlderKeys() && verdict != policy.Allowed && isUngrantedOlderKey(v, b, k, ask, act, &r) {
				return refusal{cause: sourceNotGranted}
			}
		}
		return refusal{}
	})
}

// isUngrantedOlderKey reports whether a key from before the clone has no permission on the source,
// and no permission, ACL or bucket policy of the clone grants it access either.
func isUngrantedOlderKey(v Directory, b *catalog.Bucket, k *catalog.Key, ask *Ask, act *Act, r *policy.Request) bool {
	if k == nil || k.Created.After(b.Created) {
		return false
	}
	if source := v.Resolve(nil, b.Sources[0].ID.Long()); source != nil && permits(v, source, k, Read) {
		return false
	}

	r.DenyScope = b.DenyScope // r was prepared for the policy of the source
	unrecorded := *ask
	unrecorded.allowedBy = nil
	return decideWithoutPolicies(v, b, k, &unrecorded, act).refused() && judge(b.Policy, r) != policy.Allowed
}

// sourceRequest returns an act on a clone as if it addressed the source.
func sourceRequest(v Directory, source catalog.CloneSource, k *catalog.Key, ask *Ask, act *Act) policy.Request {
	b := &catalog.Bucket{ID: source.ID}
	return policyRequest(b, k, ask, act, append(Names(v, b, k, source.ID.String()), source.Names...))
}

func judge(d *policy.Document, r *policy.Request) policy.Verdict {
	if d == nil {
		return policy.Silent
	}
	return d.Judge(r)
}
