package iam

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/threeway"
)

// This file reads and records the state of an item on which MinIO and this cluster last agreed.

// agreement returns the last agreed state of an item, which is zero if there is none.
func (m *userImport) agreement(v *control.View, item importItem) catalog.Agreement {
	return v.Imported(item.id()).Sources[m.in.Source]
}

// key returns the access key of a user or service account, or nil.
func (i importItem) key(v *control.View) *catalog.Key {
	if i.kind != adminv2.ItemUser && i.kind != adminv2.ItemAccount {
		return nil
	}
	return v.Key(i.name)
}

func secretSet(k *catalog.Key) int64 {
	if k.Renewed.IsZero() {
		return k.Created.UnixMicro()
	}
	return k.Renewed.UnixMicro()
}

// judge compares an item in both stores with its last agreed state.
//
// The agreed secret is not stored. If the secrets differ, the record of the key shows whether it has got
// a new one here. Otherwise the change is MinIO's.
func (m *userImport) judge(v *control.View, item importItem, c comparison) threeway.Verdict {
	type state struct{ digest, newSecret string }
	agreed := m.agreement(v, item)
	source, destination := state{digest: c.want}, state{digest: c.have}

	k := item.key(v)
	switch {
	case k == nil || c.have == "" || k.Secret == c.secret:
	case secretSet(k) != agreed.SecretSet:
		destination.newSecret = "Hangar's"
	case c.want == "":
	case k.Generation() == agreed.Generation:
		source.newSecret = "MinIO's"
	default: // the key was disabled, or hangar apply has set its secret
		return threeway.Conflict
	}
	return threeway.Compare(threeway.Agreed(state{digest: agreed.Digest}), source, destination)
}

// applyItem gives this cluster MinIO's item, and returns a view with the result. It notes the origin of a
// new item first, so that an item of an interrupted import never passes for one that was created here.
func (m *userImport) applyItem(ctx context.Context, v *control.View, item importItem, c comparison) (*control.View, error) {
	if _, noted := v.Imported(item.id()).Sources[m.in.Source]; !noted && m.in.Source != "" {
		if err := m.Store.SetImported(ctx, item.id(), m.in.Source, &catalog.Agreement{}); err != nil {
			return nil, err
		}
	}
	if err := c.apply(); err != nil {
		return nil, err
	}
	return m.Store.Sync(ctx, m.Mirror)
}

// recordAgreement stores that both stores have the item with a digest, or lack it if that is empty.
func (m *userImport) recordAgreement(ctx context.Context, v *control.View, item importItem, digest string) error {
	if m.in.Source == "" {
		return nil
	}
	if digest == "" {
		return m.Store.SetImported(ctx, item.id(), m.in.Source, nil)
	}

	agreed := catalog.Agreement{Digest: digest}
	if k := item.key(v); k != nil {
		agreed.SecretSet, agreed.Generation = secretSet(k), k.Generation()
	}
	if agreed == m.agreement(v, item) {
		return nil
	}
	return m.Store.SetImported(ctx, item.id(), m.in.Source, &agreed)
}
