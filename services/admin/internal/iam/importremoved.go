package iam

import (
	"context"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// finish deletes the items that an earlier import has created and that MinIO no longer has. It then
// reports the other users and service accounts that MinIO lacks.
func (m *userImport) finish(ctx context.Context, all []string) {
	inMinIO := map[string]bool{}
	for _, id := range all {
		inMinIO[id] = true
	}

	agreed := slices.Sorted(maps.Keys(m.in.Agreed))
	for _, kind := range []string{adminv2.ItemAccount, adminv2.ItemUser, adminv2.ItemGroup, adminv2.ItemPolicy} { // each may refer to the next
		for _, id := range agreed {
			if name, ok := strings.CutPrefix(id, kind+":"); ok && !inMinIO[id] {
				item := importItem{kind, name}
				m.sync(ctx, item, func(v *control.View) (comparison, error) { return m.compareRemoved(ctx, v, item), nil })
			}
		}
	}
	if m.abort != nil {
		return
	}

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		m.abort = err
		return
	}
	known := func(item importItem) bool { return inMinIO[item.id()] || m.in.Agreed[item.id()] != "" }
	for _, k := range v.Keys() {
		user, account := importItem{adminv2.ItemUser, k.ID}, importItem{adminv2.ItemAccount, k.ID}
		switch {
		case known(user), known(account), k.ID == m.in.RootUser, k.Expired(m.Now()), belongsToPerson(k):
		case k.Parent != "":
			m.keep(account, "only in Hangar")
		case k.Governed():
			m.keep(user, "only in Hangar")
		}
	}
	m.out.Complete = true
}

func belongsToPerson(k *catalog.Key) bool {
	return k.Person() != nil || k.Account != nil && k.Account.Holder != nil
}

// compareRemoved returns the comparison for an item that MinIO no longer has.
func (m *userImport) compareRemoved(ctx context.Context, v *control.View, item importItem) comparison {
	k := v.Key(item.name)
	switch item.kind {
	case adminv2.ItemPolicy:
		return comparison{have: policyDigest(v.Policy(item.name)), apply: func() error { return m.DeletePolicy(ctx, item.name) }}
	case adminv2.ItemGroup:
		return comparison{have: groupDigest(v.Group(item.name)), apply: func() error { return m.DeleteGroup(ctx, item.name) }}
	case adminv2.ItemUser:
		return comparison{have: userDigest(v, k), apply: func() error { return m.DeleteUser(ctx, item.name) }}
	}

	return comparison{have: m.accountDigest(v, k), apply: func() error {
		if k.IsOwner() {
			return errOtherKey
		}
		if _, err := m.Keys.DeleteKey(ctx, k.ID); err != nil || k.Parent != "" {
			return err
		}
		return m.deleteOwnPolicy(ctx, k.ID)
	}}
}
