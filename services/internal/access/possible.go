package access

import (
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Possible reports whether an action on one object may succeed, regardless of the object's ACL.
// Conditions on unknown facts count as met. An anonymous read may go through the bucket's website.
func (s Simulation) Possible(b *catalog.Bucket, a Action, key string, facts func(string) []string) bool {
	ask := Ask{
		Bucket: b.ID.String(), Need: a.Need, Action: a.Name, Key: key, Facts: facts,
		bound: policy.Possibly, Site: s.Key == nil && a.Name == "s3:GetObject",
	}
	return !decide(s.View, b, s.Key, s.limit, &ask).refused()
}

// ObjectACLsApply reports whether the ACL of an object in b can make the object public.
func ObjectACLsApply(b *catalog.Bucket) bool { return listsCount(b) }
