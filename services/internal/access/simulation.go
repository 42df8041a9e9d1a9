package access

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Simulation evaluates hypothetical requests of one caller with the code that decides real ones.
type Simulation struct {
	View Directory
	// Key is the access key whose permissions apply, or nil for anonymous requests.
	Key            *catalog.Key
	limit          *policy.Document
	serviceAccount bool
}

// Simulate returns the Simulation for an access key or a service account. Errors: those of Key.
func Simulate(v Directory, keyID string, now time.Time) (Simulation, error) {
	who := Who{KeyID: keyID}
	if k := lookup(v, keyID); k != nil && k.Parent != "" {
		who = Who{KeyID: k.Parent, Child: Child{k.ID, k.Secret}}
	}
	s, err := who.standing(v, now)
	return Simulation{v, s.key, s.limit, who.Child.ID != ""}, err
}

// Caller returns the simulated caller for Authorize.
func (s Simulation) Caller() Caller {
	return Caller{Key: s.Key, ServiceAccount: s.serviceAccount, Limited: s.limit != nil}
}

// PrincipalFact is like the function PrincipalFact, for the simulated caller.
func (s Simulation) PrincipalFact(key string) ([]string, bool) {
	if s.Key == nil {
		return PrincipalFact("", false, key)
	}
	return PrincipalFact(s.Key.ID, s.serviceAccount, key)
}

// Check returns the rules that allow a request. A request without an existing bucket needs a key.
// Errors: those of Bucket.
func (s Simulation) Check(ask Ask) (rules []Rule, err error) {
	ask.allowedBy = &rules
	if ask.Need != Known {
		_, err = Bucket(s.View, s.Key, s.limit, &ask)
		return rules, err
	}

	r := policy.Request{Action: ask.Action, Principal: s.Key.ID, Facts: ask.Facts}
	if ask.Bucket != "" {
		r.Buckets = []string{ask.Bucket}
	}

	why := decideService(s.Key, s.limit, &ask, &r)
	switch creates := ask.Action == "s3:CreateBucket"; {
	case why.refused():
	case creates && !MayCreateBucket(s.Key, ask.Bucket):
		why.cause = "the key may not create buckets"
	case creates && s.Key.AllowCreateBucket:
		rules = append(rules, Rule{Mechanism: CreateBucketPermission})
	case len(rules) == 0: // every key may list its own buckets
		rules = append(rules, Rule{Mechanism: ValidCredential})
	}

	why.action = ask.Action
	if why.refused() {
		return nil, why.asError(s.Key)
	}
	return rules, nil
}

// MayCreateBucket is the admin service's check of a CreateBucket request that a gateway has allowed.
func MayCreateBucket(k *catalog.Key, name string) bool {
	return k.AllowCreateBucket || k.Confirms([]string{name}, "s3:CreateBucket")
}

// Prefixes returns the sorted object key prefixes at which the caller's access to b can change.
// The first is "". The result is empty if no mechanism concerns both the caller and the bucket.
func (s Simulation) Prefixes(b *catalog.Bucket, facts func(string) []string) []string {
	r := policyRequest(b, s.Key, new(Ask), &Act{Facts: facts}, namesOf(s.View, b, s.Key, s.limit, b.ID.String()))
	all := append(b.Policy.Prefixes(r), s.limit.Prefixes(r)...)
	if s.Key != nil {
		all = append(all, s.Key.Policy.Prefixes(r)...)
	}

	anyAct := &Act{Need: Any}
	if len(all) == 0 && decideWithoutPolicies(s.View, b, s.Key, &Ask{Site: s.Key == nil, Listed: true}, anyAct).refused() && (s.Key == nil || s.Key.Token == nil) {
		return nil
	}

	for _, source := range b.Sources {
		r := sourceRequest(s.View, source, s.Key, new(Ask), &Act{Facts: facts})
		all = slices.Concat(all, source.Policy.Prefixes(r), s.limit.Prefixes(r))
		if s.Key != nil {
			all = append(all, s.Key.Policy.Prefixes(r)...)
		}
	}

	all = append(all, "")
	slices.Sort(all)
	resources := len(all)
	if all = slices.Compact(all); resources*len(all) > maxPrefixMatches {
		return all[:1]
	}
	return all
}

// maxPrefixMatches bounds the product of resources and prefixes, because bucket owners write the
// policies. Beyond it, the bucket is analyzed as a whole, which is correct but less precise.
const maxPrefixMatches = 2500

// Rules returns the rules that possibly or certainly allow an action below prefixes[i]. The list is
// the result of Simulation.Prefixes.
func (s Simulation) Rules(b *catalog.Bucket, a Action, prefixes []string, i int, facts func(string) []string, bound policy.Bound) (rules []Rule) {
	ask := Ask{
		Bucket: b.ID.String(), Need: a.Need, Action: a.Name, Key: prefixes[i], Facts: facts,
		bound: bound, keyIsPrefix: a.OnObject, wholeSubtree: len(prefixes) == 1, allowedBy: &rules,
		Site: s.Key == nil && a.Name == "s3:GetObject", Listed: a.ByObjectACL() && bound == policy.Possibly,
	}
	if s.Key == nil && a.Signed() || decide(s.View, b, s.Key, s.limit, &ask).refused() {
		return nil
	}
	return rules
}
