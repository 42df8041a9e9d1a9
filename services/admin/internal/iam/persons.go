package iam

import (
	"context"
	"reflect"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// SetPerson creates or updates the user record of an OpenID Connect user. It writes nothing if the
// record is up to date. v must be fresh. Errors: Denied.
func (m *Manager) SetPerson(ctx context.Context, v *control.View, id string, p catalog.Person) (*catalog.Key, error) {
	if err := m.Require(ctx, feature.MinIO, "Single sign-on"); err != nil {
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

	// An admin process of release 1.1 may have recomputed the policy without the claims.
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
	former.Issued = p.Issued
	same := reflect.DeepEqual(former, p)
	switch {
	case same && (outdated || len(without(p.Policies, k.Account.Policies)) == 0):
		return catalog.ErrUnchanged
	case outdated:
		return fault.New(fault.Denied, "A newer token of %s has other claims. Sign in again.", p.Name)
	}

	k.Name = catalog.PersonPrefix + p.Name
	k.ChangeAccount(func(a *catalog.Account) {
		a.Person = &p
		a.Policies = sortedSet(append(without(a.Policies, former.Policies), p.Policies...))
	})
	return nil
}

func without(names, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(removed, name) })
}
