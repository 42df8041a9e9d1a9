package iam

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// UpdateGroup applies the given function to a group, and recomputes the policies of the group's
// members. If `create` is true, a missing group is created. Errors: NotFound, also if a new member
// does not exist.
func (m *Manager) UpdateGroup(ctx context.Context, name string, create bool, change func(*catalog.Group) error) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	var affected []string
	rev, err := m.Store.UpdateGroup(ctx, name, create, func(g *catalog.Group) error {
		before := slices.Clone(g.Members)
		if err := change(g); err != nil {
			return err
		}

		slices.Sort(g.Members)
		g.Members = slices.Compact(g.Members)
		g.Updated = m.Now().UTC()
		for _, id := range g.Members {
			if slices.Contains(before, id) {
				continue
			}
			k := v.Key(id)
			if k == nil {
				return catalog.NoSuchKey(id)
			}
			if err := CheckUser(k); err != nil {
				return err
			}
		}

		r := newResolver(v)
		r.changedGroup, r.changedGroupName = g, name
		affected = append(before, MembersOf(v, g)...)
		return r.check(affected)
	})
	if err != nil {
		return err
	}
	return m.recomputeWithPeople(ctx, affected, rev)
}

// MembersOf returns the sorted key ids of a group's members, including people from the provider.
func MembersOf(v *control.View, g *catalog.Group) []string {
	ids := slices.Clone(g.Members)
	for _, k := range v.People() {
		if g.Includes(k) {
			ids = append(ids, k.ID)
		}
	}
	return sortedSet(ids)
}

// DeleteGroup removes a group that has no members. Errors: NotFound, NotEmpty.
func (m *Manager) DeleteGroup(ctx context.Context, name string) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}
	if g := v.Group(name); g != nil && len(g.Members) > 0 {
		return fault.Wrap(fault.NotEmpty, ErrGroupNotEmpty, "remove the members of %s first", name)
	}
	if g := v.Group(name); g != nil && g.ProviderGroup != "" && g.InEffect() {
		return fault.Wrap(fault.NotEmpty, ErrGroupNotEmpty, "the identity provider decides the members of %s: disable the group first", name)
	}

	var former []string // former members whose policies a crashed admin process did not recompute
	for _, k := range v.Keys() {
		if k.Account != nil && slices.Contains(k.Account.Groups, name) {
			former = append(former, k.ID)
		}
	}

	if err := m.recompute(ctx, former, 0); err != nil {
		return err
	}
	rev, err := m.Store.DeleteGroup(ctx, name)
	return m.done(ctx, rev, err)
}
