package iam

import (
	"context"
	"reflect"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// SetPerson creates or updates the user record of an OpenID Connect user. It writes nothing if the
// record is up to date. v must be fresh. Errors: Denied.
func (m *Manager) SetPerson(ctx context.Context, v *control.View, id string, p catalog.Person) (*catalog.Key, error) {
	// A key that ended with a role must not return with it.
	if err := m.DeleteEndedKeys(ctx, v, heldKeys(v, id, p.Keys), m.Now()); err != nil {
		return nil, err
	}

	r := newResolver(v)
	changed := false
	update := func(k *catalog.Key) error {
		if k.Expired(m.Now()) {
			return fault.New(fault.Denied, "An administrator has disabled the account of %s.", p.Name)
		}
		if err := applyPerson(k, p); err != nil {
			return err
		}
		changed = true
		return r.applyTo(k)
	}

	if v.Key(id) == nil {
		// The record grants nothing before the update below. A concurrent sign-in may create it first.
		empty := catalog.Key{ID: id, Name: catalog.PersonPrefix + p.Name, Secret: catalog.NewSecret(), Created: m.Now().UTC()}
		empty.Account = &catalog.Account{Person: new(catalog.Person)}
		if _, _, err := m.Store.ImportKey(ctx, v, empty); err != nil && !fault.Is(err, fault.AlreadyExists) {
			return nil, err
		}
	}

	k, rev, err := m.Store.UpdateKey(ctx, id, update)
	if err != nil {
		return nil, err
	}

	// The stored policy can be outdated although the claims are unchanged, as after a restore.
	if current, err := r.isCurrent(k); err == nil && current && !changed {
		return k, m.Mirror.WaitRevision(ctx, rev)
	}
	return k, m.recompute(ctx, []string{id}, rev)
}

// applyPerson stores the result of a sign-in in a key. Policies that an administrator has attached
// stay attached.
func applyPerson(k *catalog.Key, p catalog.Person) error {
	if err := CheckUser(k); err != nil {
		return err
	}

	var former catalog.Person
	if k.Person() != nil {
		former = *k.Person()
	} else { // the key was imported, so somebody may know its secret
		k.Secret = catalog.NewSecret()
		k.Former = nil
	}

	outdated := p.Issued.Before(former.Issued)
	clearsWithdrawn := !slices.Equal(former.Withdrawn, p.Withdrawn)
	former.Issued = p.Issued
	former.Withdrawn = p.Withdrawn
	same := reflect.DeepEqual(former, withCredentialsOf(former, p))
	switch {
	case same && (outdated || !clearsWithdrawn && len(without(p.Policies, k.Account.Policies)) == 0):
		return catalog.ErrUnchanged
	case outdated:
		return fault.New(fault.Denied, "A newer token of %s has other claims. Sign in again.", p.Name)
	}

	replacePerson(k, former, p)
	return nil
}

// withCredentialsOf returns p with the fields of former that do not come from a token.
func withCredentialsOf(former, p catalog.Person) catalog.Person {
	p.Sessions = former.Sessions
	p.Links = former.Links
	return p
}

// replacePerson stores new claims in k. If a role is lost, the person's console sessions and the share
// links of that role end permanently.
func replacePerson(k *catalog.Key, former, p catalog.Person) {
	p = withCredentialsOf(former, p)
	lostAdmin := len(without(former.AdminGroups, p.AdminGroups)) > 0
	lostKeys := without(former.Keys, p.Keys)
	if lostAdmin || len(lostKeys) > 0 {
		p.Epoch++
	}
	p.Links = slices.DeleteFunc(slices.Clone(p.Links), func(l catalog.ShareLink) bool {
		return l.Admin && lostAdmin || slices.Contains(lostKeys, l.Role)
	})

	k.Name = catalog.PersonPrefix + p.Name
	k.ChangeAccount(func(a *catalog.Account) {
		a.Person = &p
		a.Policies = sortedSet(append(without(a.Policies, former.Policies), p.Policies...))
	})
}

// updatePerson applies change to the record of a person. Errors: NotFound.
func (m *Manager) updatePerson(ctx context.Context, id string, change func(*catalog.Key, *catalog.Person) error) error {
	_, rev, err := m.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
		if k.Person() == nil {
			return catalog.NoSuchKey(id)
		}
		return change(k, k.Person())
	})
	return m.done(ctx, rev, err)
}

// EndCredentials permanently ends all sessions, credentials and share links of a person.
func (m *Manager) EndCredentials(ctx context.Context, id string) error {
	return m.updatePerson(ctx, id, func(k *catalog.Key, _ *catalog.Person) error {
		k.EndPersonCredentials()
		return nil
	})
}

func without(names, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(removed, name) })
}
