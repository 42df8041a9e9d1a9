package iam

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ProviderGroups returns the records of the named groups, if they give access.
func ProviderGroups(v *control.View, names []string) (groups []*catalog.Group) {
	for _, name := range names {
		if g := v.Group(catalog.PersonPrefix + name); g != nil && g.ProviderGroup == name && g.InEffect() {
			groups = append(groups, g)
		}
	}
	return groups
}

// SetGrant replaces the access of a provider's group to a bucket. The group's record has a prefix, so
// that its people never get the policies of a local group with the same name.
func (m *Manager) SetGrant(ctx context.Context, group string, grant catalog.Grant) error {
	if !slices.Contains([]catalog.GrantAccess{catalog.ReadAccess, catalog.WriteAccess, catalog.FolderAccess, adminv2.NoAccess}, grant.Access) {
		return fault.New(fault.Invalid, "the access must be read, write, folder or none, not %.40q", grant.Access)
	}
	if err := catalog.ValidName("group", group); err != nil {
		return err
	}

	name := catalog.PersonPrefix + group
	granting := grant.Access != adminv2.NoAccess
	return m.UpdateGroup(ctx, name, true, func(g *catalog.Group) error {
		if g.ProviderGroup == "" && !granting {
			return fault.New(fault.Invalid, "the group %q has no grants: see hangar people list", group)
		}
		if g.ProviderGroup == "" && len(g.Members)+len(g.Policies) > 0 {
			return fault.New(fault.Invalid, "a local group is named %s: move its members and policies to another group with mc admin first", name)
		}
		if granting && m.View().Bucket(grant.Bucket) == nil {
			return catalog.NoSuchBucket(grant.Bucket.String())
		}

		g.ProviderGroup = group
		g.Grants = slices.DeleteFunc(g.Grants, func(other catalog.Grant) bool { return other.Bucket == grant.Bucket })
		if granting {
			g.Grants = append(g.Grants, grant)
		}
		return nil
	})
}

// MoveGrants transfers the grants for a bucket to its successor. A group that already has a grant for the
// successor keeps that one.
func (m *Manager) MoveGrants(ctx context.Context, from, to object.BucketID) error {
	for name, g := range m.View().Groups() {
		if grantIndex(g, from) < 0 {
			continue
		}
		err := m.UpdateGroup(ctx, name, false, func(g *catalog.Group) error {
			if i := grantIndex(g, from); i >= 0 && grantIndex(g, to) < 0 {
				g.Grants[i].Bucket = to
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func grantIndex(g *catalog.Group, bucket object.BucketID) int {
	return slices.IndexFunc(g.Grants, func(grant catalog.Grant) bool { return grant.Bucket == bucket })
}

// Grants lists the grants of all groups, ordered by group and bucket.
func Grants(v *control.View) []adminv2.GroupGrant {
	all := []adminv2.GroupGrant{}
	for _, g := range v.Groups() {
		for _, grant := range g.Grants {
			all = append(all, adminv2.GroupGrant{
				Group: g.ProviderGroup, BucketID: string(adminv2.Bucket(grant.Bucket)), Bucket: v.BucketLabel(grant.Bucket),
				Access: string(grant.Access), Disabled: g.Disabled,
			})
		}
	}
	slices.SortFunc(all, func(a, b adminv2.GroupGrant) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Bucket, b.Bucket))
	})
	return all
}
