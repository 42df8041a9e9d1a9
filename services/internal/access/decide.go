package access

import (
	"cmp"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/record"
)

// decide evaluates all acts of a request, and returns the first refusal.
func decide(v Directory, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, ask *Ask) refusal {
	names := namesOf(v, b, k, limit, ask.Bucket)
	act := new(ask.firstAct())
	for i := 0; ; i++ {
		why := decideAct(v, b, k, limit, ask, act, names)
		if !why.refused() {
			why = decideProtected(v, b, k, limit, ask, act, names)
		}
		if !why.refused() {
			why = decideBySources(v, b, k, limit, ask, act)
		}

		if why.refused() || i == len(ask.Also) {
			why.action = act.Action
			return why
		}
		act = &ask.Also[i]
	}
}

// decideAct allows an act if a permission, an ACL or a policy allows it and no policy denies it.
// The limit of temporary credentials or of a service account must allow it too.
func decideAct(v Directory, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, ask *Ask, act *Act, names []string) refusal {
	why := decideWithoutPolicies(v, b, k, ask, act)
	if b.Policy == nil && limit == nil && (k == nil || k.Policy == nil) {
		return why
	}
	if ask.Each {
		return refusal{}
	}
	return act.evaluate(func(facts func(string) []string) refusal {
		r := policyRequest(b, k, ask, act, names)
		r.Facts = facts
		return ask.applyPolicies(why, b, k, limit, act, &r)
	})
}

// applyPolicies adds the verdicts of the key's, the bucket's and the session's policy to the
// decision so far.
func (ask *Ask) applyPolicies(why refusal, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, act *Act, r *policy.Request) refusal {
	if k != nil && k.Policy != nil {
		if why = ask.applyPolicy(why, k.Policy, policyKind(k), r, ownersOnly(act.Need == Own && !k.Governed())); why.explicit() {
			return why
		}
	}

	if d := b.Policy; d != nil {
		setDenyScope(r, b.DenyScope, k, limit)
		if restricted(b) && d.Public() {
			if why = ask.applyPolicy(why, d, BucketPolicy, r, policyBlocked); why.explicit() || k == nil {
				return why
			}
			d = d.WithoutPublic()
		}
		why = ask.applyPolicy(why, d, BucketPolicy, r, ownersOnly(act.Need == Own))
	}

	if why.refused() {
		return why
	}
	return applyLimit(limit, r)
}

func policyRequest(b *catalog.Bucket, k *catalog.Key, ask *Ask, act *Act, names []string) policy.Request {
	r := policy.Request{Action: act.Action, Key: act.Key, Facts: act.Facts, Buckets: names, Seen: ask.seen}
	r.Bound, r.KeyIsPrefix, r.WholeSubtree = ask.bound, ask.keyIsPrefix, ask.wholeSubtree
	if names != nil {
		r.BucketID = b.ID.String()
	}
	if act.Action != "s3:PutObjectAcl" || !listsCount(b) { // in MinIO, an ACL grants nothing
		r.MinIOAction = act.MinIOAction
	}
	if k != nil {
		r.Principal = k.ID
	}
	return r
}

// decideWithoutPolicies evaluates the key's permissions, the website setting and the ACLs.
func decideWithoutPolicies(v Directory, b *catalog.Bucket, k *catalog.Key, ask *Ask, act *Act) refusal {
	why := refusal{cause: notGranted}
	apply := func(m Mechanism, applies, effective bool, otherwise string) {
		switch {
		case applies && effective:
			why = (refusal{})
			if ask.allowedBy != nil {
				*ask.allowedBy = append(*ask.allowedBy, Rule{Mechanism: m})
			}
		case applies && why.refused():
			why.cause = otherwise
		}
	}

	permitted := k != nil && permits(v, b, k, act.Need)
	apply(Permission, permitted && k.Token == nil, true, "")
	apply(TokenScope, permitted && k.Token != nil, true, "")
	apply(Website, ask.Site && b.Website != nil, !restricted(b), websiteBlocked)
	apply(ObjectACL, ask.Listed && listsCount(b), true, "")
	apply(BucketACL, len(b.ACL) > 0 && b.ACL.Gives(permissionFor(ask, act), k != nil), listsCount(b), aclIgnored)
	return why
}

// applyPolicy adds the verdict of a policy to the decision so far. If the parameter `void` is not
// empty, it is the reason why the policy's Allow statements do not count.
func (ask *Ask) applyPolicy(why refusal, d *policy.Document, m Mechanism, r *policy.Request, void string) refusal {
	var allowing []policy.Statement
	collect := &allowing
	if ask.allowedBy == nil {
		collect = nil
	}

	switch verdict, denying := d.Explain(r, collect); {
	case verdict == policy.Denied:
		why = refusal{cause: explicitDeny, rule: Rule{Mechanism: m, Statement: denying}}
		if scope := d.DenyScopeOf(denying); m == BucketPolicy && scope != "" {
			why.scope = cmp.Or(r.DenyScope, scope)
		}
	case verdict == policy.Allowed && void == "":
		for _, s := range allowing {
			*ask.allowedBy = append(*ask.allowedBy, Rule{Mechanism: m, Statement: s})
		}
		return refusal{}
	case verdict == policy.Allowed && why.refused():
		return refusal{cause: void}
	}
	return why
}

func applyLimit(limit *policy.Document, r *policy.Request) refusal {
	if limit == nil {
		return refusal{}
	}
	return new(Ask).applyPolicy(refusal{cause: outsideLimit}, limit, SessionPolicy, r, "")
}

// decideService evaluates an act that concerns no existing bucket.
func decideService(k *catalog.Key, limit *policy.Document, ask *Ask, r *policy.Request) (why refusal) {
	if k != nil && k.Policy != nil {
		// The admin service cannot evaluate conditions: see catalog.Key.Confirms.
		if k.Policy.MinIO() && !k.AllowCreateBucket {
			why.cause = notGranted
		}
		if why = ask.applyPolicy(why, k.Policy, policyKind(k), r, ""); why.refused() {
			return why
		}
	}
	return applyLimit(limit, r)
}

// ownersOnly voids a policy's Allow for a change that the admin service makes only for owners.
func ownersOnly(applies bool) string {
	if applies {
		return needsOwner
	}
	return ""
}

func policyKind(k *catalog.Key) Mechanism {
	if k.Governed() {
		return AttachedPolicy
	}
	return KeyPolicy
}

// ObjectACLAllows completes the decision on a request that only Ask.Listed allows. k is nil for an
// anonymous request.
func ObjectACLAllows(readers record.Readers, k *catalog.Key) bool {
	return readers == record.Everybody || readers == record.KeyHolders && k != nil
}

func restricted(b *catalog.Bucket) bool {
	return b.PublicAccessBlock != nil && b.PublicAccessBlock.RestrictPublicBuckets
}
