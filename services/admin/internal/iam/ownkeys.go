package iam

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

const (
	maxOwnKeys         = 50
	maxOwnKeyNameBytes = 100
)

// ownKeyLimit allows all that the parent may do with data. A service account with a limit cannot use
// MinIO's admin API, through which it could extend its own life.
const ownKeyLimit = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`

// CreateOwnKey creates a service account of parent, which is one of the roles of the person with the
// given record. Errors: Invalid.
func (m *Manager) CreateOwnKey(ctx context.Context, record *catalog.Key, parent, name string, expires time.Time) (*catalog.Key, error) {
	if strings.TrimSpace(name) == "" || len(name) > maxOwnKeyNameBytes {
		return nil, fault.New(fault.Invalid, "The name of a key has 1 to %d bytes.", maxOwnKeyNameBytes)
	}
	if len(m.OwnKeys(m.View(), record)) >= maxOwnKeys {
		return nil, fault.New(fault.Invalid, "You can have at most %d access keys. Revoke one first.", maxOwnKeys)
	}
	if err := m.DeleteEndedKeys(ctx, m.View(), heldKeys(m.View(), record.ID, record.Person().Keys), m.Now()); err != nil {
		return nil, err
	}

	limit, err := policy.ForKey([]byte(ownKeyLimit))
	if err != nil {
		return nil, err
	}
	// The prefix keeps a person from choosing the name of an operator's key.
	fullName := fmt.Sprintf("%s%.30s/%s", catalog.PersonPrefix, record.Person().Name, name)
	return m.CreateServiceAccount(ctx, parent, "", ServiceAccount{
		Name: &fullName, Description: &name, Expiration: &expires, Limit: &limit,
		holder: &catalog.Holder{KeyID: record.ID, Generation: record.Generation()},
	})
}

// OwnKeys returns the keys that a person has created and that have not ended, oldest first.
func (m *Manager) OwnKeys(v *control.View, record *catalog.Key) []*catalog.Key {
	all := heldKeys(v, record.ID, record.Person().Keys)
	slices.SortFunc(all, func(a, b *catalog.Key) int { return a.Created.Compare(b.Created) })
	return slices.DeleteFunc(all, func(k *catalog.Key) bool { return hasEnded(v, k, m.Now()) })
}

// RevokeOwnKey deletes a key that a person has created. Errors: NotFound.
func (m *Manager) RevokeOwnKey(ctx context.Context, personID, id string) error {
	if !isHeldBy(m.View().Key(id), personID) {
		return catalog.NoSuchKey(id)
	}
	_, err := m.Keys.DeleteKey(ctx, id)
	return err
}

// DeleteEndedKeys deletes the given own keys if their holders can no longer use them.
func (m *Manager) DeleteEndedKeys(ctx context.Context, v *control.View, candidates []*catalog.Key, now time.Time) error {
	for _, k := range candidates {
		if !hasEnded(v, k, now) {
			continue
		}
		if _, err := m.Store.DeleteKey(ctx, v, k.ID); err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	return nil
}

func hasEnded(v *control.View, k *catalog.Key, now time.Time) bool {
	expires := k.Expires(now)
	return expires != nil && !now.Before(*expires) || k.HolderLostAccess(v.Key, now)
}

// heldKeys returns the keys that a person has created for their own record or one of the given roles.
func heldKeys(v *control.View, personID string, roles []string) (held []*catalog.Key) {
	for _, parent := range append([]string{personID}, roles...) {
		for _, id := range v.Children(parent) {
			if k := v.Key(id); isHeldBy(k, personID) {
				held = append(held, k)
			}
		}
	}
	return held
}

func isHeldBy(k *catalog.Key, personID string) bool {
	return k != nil && k.Holder() != nil && k.Holder().KeyID == personID
}
