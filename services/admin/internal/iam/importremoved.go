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

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		m.abort = err
		return
	}

	imported := v.AllImported()
	ids := slices.Sorted(maps.Keys(imported))
	removed := map[string]bool{}
	for _, kind := range []string{adminv2.ItemAccount, adminv2.ItemUser, adminv2.ItemGroup, adminv2.ItemPolicy} { // each may refer to the next
		for _, id := range ids {
			name, ok := strings.CutPrefix(id, kind+":")
			if ok && !inMinIO[id] && imported[id].Sources[m.in.Source].Digest != "" {
				removed[id] = true
				m.removeItem(ctx, importItem{kind, name}, len(imported[id].Sources) > 1)
			}
		}
	}
	if m.abort == nil {
		m.abort = m.reportOwnKeys(ctx, func(item importItem) bool { return inMinIO[item.id()] || removed[item.id()] })
	}
	m.out.Complete = m.abort == nil
}

// removeItem applies a deletion in MinIO. A policy or group that another MinIO has too stays for that one.
func (m *userImport) removeItem(ctx context.Context, item importItem, shared bool) {
	if shared && m.abort == nil && (item.kind == adminv2.ItemPolicy || item.kind == adminv2.ItemGroup) {
		m.abort = m.Store.SetImported(ctx, item.id(), m.in.Source, nil)
		return
	}
	m.sync(ctx, item, func(v *control.View) (comparison, error) { return m.compareRemoved(ctx, v, item), nil })
}

// reportOwnKeys lists the users and service accounts that this import has not handled. Only those that
// were created here since the first recorded import are known not to be revoked copies.
func (m *userImport) reportOwnKeys(ctx context.Context, handled func(importItem) bool) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	for _, k := range v.Keys() {
		user, account := importItem{adminv2.ItemUser, k.ID}, importItem{adminv2.ItemAccount, k.ID}
		item := user
		switch {
		case handled(user), handled(account), k.ID == m.in.RootUser, k.Expired(m.Now()), belongsToPerson(k):
			continue
		case k.Parent != "":
			item = account
		case !k.Governed():
			continue
		}

		imported := len(v.Imported(user.id()).Sources)+len(v.Imported(account.id()).Sources) > 0
		if imported || m.first.IsZero() || k.Created.Before(m.first) {
			m.out.Unexplained = append(m.out.Unexplained, item.kind+" "+item.name)
		} else {
			m.keep(item, "only in Hangar")
		}
	}
	return nil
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
