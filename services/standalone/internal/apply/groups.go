package apply

import (
	"cmp"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// groupPart counts as a permission for pruning: see grantsAccess.
func groupPart(name string) string { return permissionsPart("group " + name) }

// groupsOf returns the access of the identity provider's groups to a bucket.
func (s *store) groupsOf(id adminv2.BucketID) map[string]catalog.GrantAccess {
	groups := map[string]catalog.GrantAccess{}
	for _, g := range s.Grants {
		if g.BucketID == string(id) {
			groups[g.Group] = catalog.GrantAccess(g.Access)
		}
	}
	return groups
}

func (b *bucketPlan) planGroups() error {
	for _, name := range allKeys(b.have.Groups, b.want.Groups) {
		if err := cmp.Or(catalog.ValidName("group", name), catalog.ValidName("group", catalog.PersonPrefix+name)); err != nil {
			return b.file.Errorf(b.path.With("groups", name), "%v", err)
		}

		have := b.have.Groups[name]
		want, declared := b.want.Groups[name]
		c, differs := b.diff(groupPart(name), string(have), string(want), declared)
		if !differs {
			continue
		}

		at := phaseGrant
		if !declared || have == catalog.WriteAccess {
			at = phaseRevoke
		}
		grant := adminv2.GroupGrant{Group: name, BucketID: b.id, Access: cmp.Or(string(want), adminv2.NoAccess)}
		b.add(at, b.call(adminclient.SetGroupAccess(grant).Request), c)
	}
	return nil
}

// declaresGroups reports whether a rule comes from grants to groups, all of which the file declares.
func (p *planner) declaresGroups(bucket string, rule adminv2.AccessRule) bool {
	for _, name := range rule.Groups {
		if !p.file.Has(applyfile.Path{"buckets", bucket, "groups", name}) {
			return false
		}
	}
	return len(rule.Groups) > 0
}

// omitDisabledGroups removes the grants of disabled groups from an export, which would enable them.
func (e *exporter) omitDisabledGroups(id adminv2.BucketID, b *applyfile.Bucket) {
	for _, g := range e.Grants {
		if g.Disabled && g.BucketID == string(id) {
			e.omit("access of group %s to bucket %s: the group is disabled", g.Group, g.Bucket)
			delete(b.Groups, g.Group)
		}
	}
}
