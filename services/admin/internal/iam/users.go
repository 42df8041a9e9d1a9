package iam

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// CheckUser returns an error if k is a service account or the root user, to which no policies can
// be attached.
func CheckUser(k *catalog.Key) error {
	switch {
	case k.Parent != "":
		return fault.New(fault.Invalid, "the access key %s acts as the user %s, and is not a user itself", k.ID, k.Parent)
	case k.Account != nil && k.Account.Owner:
		return fault.Wrap(fault.Invalid, ErrOwner, "the user %s is the root user: the server's configuration sets its name and password, and policies do not apply to it", k.ID)
	}
	return nil
}

// SetUser creates a user with the given access key id and secret, or updates the secret and status
// of an existing user.
func (m *Manager) SetUser(ctx context.Context, id, secret string, disabled bool) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}
	if v.Key(id) != nil {
		return m.UpdateUser(ctx, id, secret, disabled)
	}
	k := catalog.Key{ID: id, Secret: secret, Created: m.Now().UTC()}
	k.Disable(disabled, m.Now())
	_, rev, err := m.CreateKey(ctx, v, k)
	return m.creating().done(ctx, rev, err)
}

// CreateKey stores an access key whose id the caller has chosen. The id must not be the name of
// another key, because keys are also looked up by name.
func (m *Manager) CreateKey(ctx context.Context, v *control.View, k catalog.Key) (*catalog.Key, catalog.Revision, error) {
	if others := v.KeysNamed(k.ID); len(others) > 0 {
		return nil, 0, fault.New(fault.Invalid, "%q is the name of the access key %s: choose another one", k.ID, others[0])
	}
	return m.Store.CreateOwner(ctx, v, k)
}

// UpdateUser sets the status of a user's access key, and its secret unless that is empty. Errors: NotFound.
func (m *Manager) UpdateUser(ctx context.Context, id, secret string, disabled bool) error {
	v := m.View()
	if k := v.Key(id); k != nil && secret != "" && secret != k.Secret {
		if err := m.Store.NoteRevocation(ctx, v, k); err != nil {
			return err
		}
	}

	_, rev, err := m.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
		if err := CheckUser(k); err != nil {
			return err
		}
		if secret != "" && secret != k.Secret {
			k.Secret = secret
			k.Former = nil
			k.Renewed = m.Now().UTC()
		}
		k.Disable(disabled, m.Now())
		return nil
	})
	return m.done(ctx, rev, err)
}

// DeleteUser removes a user's access key and its service accounts. Errors: NotFound.
func (m *Manager) DeleteUser(ctx context.Context, id string) error {
	k, err := m.Store.Key(ctx, id)
	if err == nil {
		err = CheckUser(k)
	}
	if err == nil {
		_, err = m.Keys.DeleteKey(ctx, id)
	}
	return err
}

// ServiceAccount holds changes to a service account, which is an access key that acts as its parent
// user. Nil fields are left unchanged.
type ServiceAccount struct {
	Secret, Name, Description *string
	Disabled                  *bool
	// Expiration is the new expiration. A pointer to the zero time removes the expiration.
	Expiration *time.Time
	// Limit is a policy that restricts the service account's permissions. If Limit points to nil, the
	// account has all permissions of its parent user.
	Limit **policy.Document

	holder *catalog.Holder // see CreateOwnKey
}

func (c ServiceAccount) apply(k *catalog.Key, now time.Time) {
	if c.Secret != nil && *c.Secret != k.Secret {
		k.Secret = *c.Secret
		k.Former = nil
		k.Renewed = now.UTC()
	}
	if c.Name != nil {
		k.Name = *c.Name
	}
	if c.Description != nil {
		k.ChangeAccount(func(a *catalog.Account) { a.Description = *c.Description })
	}
	if c.holder != nil {
		k.ChangeAccount(func(a *catalog.Account) { a.Holder = c.holder })
	}

	if c.Limit != nil {
		k.Policy = *c.Limit
	}
	if c.Expiration != nil && c.Expiration.IsZero() {
		k.SetExpiration(nil, now)
	} else if c.Expiration != nil {
		k.SetExpiration(c.Expiration, now)
	}
	if c.Disabled != nil {
		k.Disable(*c.Disabled, now)
	}
}

// CreateServiceAccount creates a service account for the given parent user. A missing id or secret
// is generated. Errors: NotFound if the parent does not exist; AlreadyExists.
func (m *Manager) CreateServiceAccount(ctx context.Context, parent, id string, c ServiceAccount) (*catalog.Key, error) {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return nil, err
	}

	switch p := v.Key(parent); {
	case p == nil:
		return nil, catalog.NoSuchKey(parent)
	case p.Parent != "":
		return nil, fault.New(fault.Invalid, "%s acts as %s: create the access key for %s", parent, p.Parent, p.Parent)
	}

	k := catalog.Key{ID: cmp.Or(id, catalog.NewKeyID()), Secret: catalog.NewSecret(), Parent: parent, Created: m.Now().UTC()}
	c.apply(&k, m.Now())
	if err := v.NewKeyName(k.ID, k.Name); err != nil {
		return nil, err
	}

	k.Renewed = time.Time{}
	made, rev, err := m.CreateKey(ctx, v, k)
	if err == nil {
		err = m.deleteIfOrphaned(ctx, made)
	}
	return made, m.creating().done(ctx, rev, err)
}

// deleteIfOrphaned removes a new service account whose parent user was deleted concurrently. The
// parent's deletion may have missed the account, which would then act as the next user that gets
// the parent's id.
func (m *Manager) deleteIfOrphaned(ctx context.Context, k *catalog.Key) error {
	_, err := m.Store.Key(ctx, k.Parent)
	if !fault.Is(err, fault.NotFound) {
		return err
	}
	if _, gone := m.Keys.DeleteKey(ctx, k.ID); gone != nil {
		return gone
	}
	return err
}

// UpdateServiceAccount changes a service account. Errors: NotFound.
func (m *Manager) UpdateServiceAccount(ctx context.Context, id string, c ServiceAccount) error {
	if c.Name != nil {
		if err := m.Mirror.View().NewKeyName(id, *c.Name); err != nil {
			return err
		}
	}
	_, rev, err := m.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
		if k.Parent == "" {
			return catalog.NoSuchKey(id)
		}
		c.apply(k, m.Now())
		return nil
	})
	return m.done(ctx, rev, err)
}
